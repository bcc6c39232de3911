import { MemoryEngine } from '@flotilla/engine';
import { coordinationpb } from '@flotilla/protocol';
import type { RegionMachine } from '@flotilla/raftstore';
import { SimulatedWorld } from '@flotilla/runtime';
import { type CoordinationMachineConfig, createCoordinationMachine } from '../../src/index.ts';

/** One replica's machine, applied to by hand. */
export class MachineReplica {
  readonly engine = new MemoryEngine();
  readonly world = new SimulatedWorld(1);
  readonly proposed: coordinationpb.Command[] = [];
  machine: RegionMachine;
  /** The content of the replica's cache. */
  cached: Uint8Array | undefined;
  readonly #config: Partial<CoordinationMachineConfig>;
  #batch = this.engine.batch();
  #index = 0;

  constructor(config: Partial<CoordinationMachineConfig> = {}) {
    this.#config = config;
    this.machine = this.#create();
  }

  /** Applies a command; it reaches the database with `write`. */
  apply(command: Partial<coordinationpb.Command>): coordinationpb.Answer {
    const payload = coordinationpb.Command.encode(coordinationpb.Command.create(command));
    return coordinationpb.Answer.decode(this.applyBytes(payload));
  }

  applyBytes(payload: Uint8Array): Uint8Array {
    this.#index += 1;
    return this.machine.apply(payload, this.#index, this.#batch);
  }

  /** Applies a command as a store does. `between` runs after each step but the last, with the number of records written so far. */
  async applyInSteps(
    command: Partial<coordinationpb.Command>,
    between: (records: number) => unknown,
  ): Promise<coordinationpb.Answer> {
    const payload = coordinationpb.Command.encode(coordinationpb.Command.create(command));
    this.#index += 1;
    const steps = this.machine.applyInSteps!(payload, this.#index, this.#batch);
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return coordinationpb.Answer.decode(step.value);
      await between(this.#batch.count);
    }
  }

  read(query: Partial<coordinationpb.Query>, isLeader = true): coordinationpb.Answer {
    const payload = coordinationpb.Query.encode(coordinationpb.Query.create(query));
    return coordinationpb.Answer.decode(this.machine.read(payload, isLeader ? { term: 1 } : undefined));
  }

  /** Brings what was applied into the database. */
  async write(): Promise<void> {
    const batch = this.#batch;
    this.#batch = this.engine.batch();
    await this.engine.write(batch, { sync: true });
    this.machine.written();
  }

  /** Starts again from the database, as after a restart. */
  async reload(): Promise<void> {
    await this.write();
    this.machine.close();
    this.machine = this.#create();
    await this.machine.load();
  }

  /** All pairs, as text. */
  async data(): Promise<string[]> {
    await this.write();
    const pairs = await this.engine.scan({ start: new Uint8Array(1) });
    return pairs.map(({ key, value }) => `${Buffer.from(key).toString('hex')}=${Buffer.from(value).toString('hex')}`);
  }

  #create(): RegionMachine {
    return createCoordinationMachine(this.#config).create({
      regionId: 1,
      reader: this.engine,
      cache: {
        read: async () => this.cached,
        write: async (pieces) => {
          this.cached = Buffer.concat(pieces);
        },
      },
      runtime: this.world.createRuntime('replica'),
      propose: async (payload) => {
        this.proposed.push(coordinationpb.Command.decode(payload));
        return undefined;
      },
    });
  }
}
