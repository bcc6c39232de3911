import { MemoryDisk, MemoryEngine } from '@flotilla/engine';
import type { SimulatedRuntime, SimulatedWorld } from '@flotilla/runtime';
import { type Invitation, type MemberNetwork, SchedulerMember } from '@flotilla/scheduler';

/** A window of timestamps that outlasts an election. */
export const longWindowMs = 10_000;

/** How the disk of a member that is killed ends: the process alone, or the power too. */
export type Death = 'process' | 'power';

/** How long a caller waits for an answer. */
const patienceMs = 200;

/** One life of a member's process. */
interface Life {
  readonly runtime: SimulatedRuntime;
  /** Undefined while it is being opened. */
  member: SchedulerMember | undefined;
  isOver: boolean;
  /** Whether a planned stop has begun. */
  isStopping: boolean;
}

/** A machine that runs one member of the scheduler. */
export interface SimulatedMachine {
  readonly address: string;
  readonly disk: MemoryDisk;
  life: Life | undefined;
}

/** Members of a scheduler in virtual time, each with a disk and clocks of its own, on a network that loses and delays. */
export class SimulatedMembers {
  readonly world: SimulatedWorld;
  readonly machines: SimulatedMachine[] = [];
  /** Pairs of addresses, `from to`, between which nothing arrives. */
  readonly cuts = new Set<string>();
  lossRate = 0;
  mostDelayMs = 5;
  /** How long a sync takes at most. */
  mostSyncMs = 3;
  #lives = 0;

  constructor(world: SimulatedWorld) {
    this.world = world;
  }

  /** Starts a machine's member; a machine without data needs an invitation, unless it is the first. */
  start(machine: SimulatedMachine, invitation?: Invitation): void {
    this.#lives += 1;
    const runtime = this.world.createRuntime(`${machine.address} ${this.#lives}`);
    const life: Life = { runtime, member: undefined, isOver: false, isStopping: false };
    machine.life = life;
    const engine = new MemoryEngine(machine.disk);
    const network: MemberNetwork = {
      send: (to, clusterId, messages) =>
        this.#carry(machine, life, to, (member) => member.receive(clusterId, messages)),
    };
    const name = machine.address;
    // A member that no longer leads has ids left to give out. A short window of time is renewed often, and only a long one outlasts an election.
    const config = { idBatchSize: 50, timestampWindowMs: this.world.seed % 2 === 0 ? longWindowMs : 500 };
    const options = { engine, runtime, config, name, address: name, network, invitation, looksAfterRegions: false };
    SchedulerMember.open(options).then(
      (member) => {
        life.member = member;
      },
      (error: unknown) => {
        if (!life.isOver) throw error;
      },
    );
  }

  /** A machine that has nothing yet. */
  addMachine(): SimulatedMachine {
    const { random, timers } = this.world.createRuntime(`disk ${this.machines.length}`);
    const disk = new MemoryDisk({
      sync: async () => {
        await timers.sleep(random.fraction() * this.mostSyncMs);
        return undefined;
      },
    });
    const machine = { address: `m${this.machines.length + 1}:1`, disk, life: undefined };
    this.machines.push(machine);
    return machine;
  }

  kill(machine: SimulatedMachine, death: Death): void {
    if (machine.life === undefined) return;
    machine.life.isOver = true;
    machine.life.runtime.halt();
    machine.life = undefined;
    machine.disk.crash(
      death === 'process' ? machine.disk.unsyncedCount : this.world.random.integer(0, machine.disk.unsyncedCount + 1),
    );
  }

  /** Has a machine's member hand over and close, as at SIGTERM, and then ends its process unless a fault has done so. */
  async stop(machine: SimulatedMachine): Promise<void> {
    const { life } = machine;
    if (life === undefined || life.isStopping) return;
    life.isStopping = true;
    await life.member?.close();
    if (machine.life === life) this.kill(machine, 'process');
  }

  /** The machines whose process runs. */
  running(): SimulatedMachine[] {
    return this.machines.filter(({ life }) => life?.member !== undefined);
  }

  /** Runs `act` on the member of a machine as a request that comes over the network, and brings back what it answers. */
  async call<Answer>(
    machine: SimulatedMachine,
    act: (member: SchedulerMember) => Promise<Answer>,
  ): Promise<{ readonly answer: Answer } | undefined> {
    const { life } = machine;
    if (life === undefined) return undefined;
    let answering: Promise<{ readonly answer: Answer } | undefined> | undefined;
    const arrives = await this.#deliver(life, (member) => {
      answering = act(member).then(
        (answer) => ({ answer }),
        () => undefined,
      );
    });
    if (!arrives || answering === undefined) return undefined;
    // A process that dies never answers, and one that is cut off only when it is too late to learn anything of it.
    const outcome = await Promise.race([answering, this.#timers.sleep(patienceMs).then(() => undefined)]);
    await this.#travel();
    return life.isOver ? undefined : outcome;
  }

  async #carry(
    from: SimulatedMachine,
    life: Life,
    to: string,
    deliver: (member: SchedulerMember) => void,
  ): Promise<boolean> {
    const target = this.machines.find(({ address }) => address === to)?.life;
    if (life.isOver || target === undefined || this.#loses(from.address, to)) return false;
    const hasArrived = await this.#deliver(target, deliver);
    await this.#travel();
    return hasArrived && !this.#loses(to, from.address);
  }

  /** Delivers a message; a paused process gets it when it resumes. */
  #deliver(life: Life, deliver: (member: SchedulerMember) => void): Promise<boolean> {
    const { random } = this.world;
    return new Promise((resolve) => {
      const delayMs = random.fraction() * this.mostDelayMs;
      life.runtime.timers.after(delayMs, () => {
        if (life.member !== undefined) deliver(life.member);
        resolve(life.member !== undefined);
      });
      // Whoever waits for a process that is gone learns it in the end.
      this.#timers.after(delayMs + 2000, () => resolve(false));
    });
  }

  #travel(): Promise<void> {
    return this.#timers.sleep(this.world.random.fraction() * this.mostDelayMs);
  }

  get #timers() {
    this.#clock ??= this.world.createRuntime('network').timers;
    return this.#clock;
  }

  #clock: SimulatedRuntime['timers'] | undefined;

  #loses(from: string, to: string): boolean {
    return this.cuts.has(`${from} ${to}`) || this.world.random.fraction() < this.lossRate;
  }
}
