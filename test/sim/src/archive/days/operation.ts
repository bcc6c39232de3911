import { ArchiveCatalog, ArchiveFiles, type ArchiveQuery, verifyArchive } from '@flotilla/archive';
import type { Random, SimulatedRuntime, SimulatedWorld } from '@flotilla/runtime';
import { ViolationError } from '../../violation-error.ts';
import { RawLedger, readRawState } from '../raw-ledger.ts';
import { readState, transactOf } from '../restored-state.ts';
import { type LedgerState, TransferLedger } from '../transfer-ledger.ts';
import type { MemoryDatabase } from './memory-database.ts';
import { SharedTarget } from './shared-target.ts';
import { SimulatedMachine, type StartOptions } from './simulated-machine.ts';

/** A mark's time may be off by the time that its timestamp has been on its way. */
const slackMs = 50;
/** Raw keys are as of the last round before a moment. */
const roundMs = 1_000;
const dayMs = 86_400_000;

/** An application in production with its archive, and the ledger that judges whatever serves or is restored. */
export class Operation {
  readonly random: Random;
  readonly target: SharedTarget;
  /** Those with which the application is started. */
  options: StartOptions;
  production: SimulatedMachine;
  /** True times at which production had its archive and a right clock, and which `keep` covers. */
  calmTimesMs: number[] = [];
  restores = 0;
  readonly #world: SimulatedWorld;
  readonly #truth: SimulatedRuntime;
  readonly #ledger = new TransferLedger(() => this.nowMs);
  readonly #rawLedger = new RawLedger(() => this.nowMs);
  #machines = 0;

  constructor(world: SimulatedWorld) {
    this.#world = world;
    this.#truth = world.createRuntime('truth');
    this.random = world.random.fork('days');
    this.target = new SharedTarget(this.#truth.timers, world.random.fork('target'));
    this.options = {
      restoresIfEmpty: this.draw(true, false),
      keepMs: 7 * dayMs,
      intervalMs: this.draw(1_000, 1_000, 4_000),
    };
    this.production = this.newMachine();
  }

  /** The true Unix time. */
  get nowMs(): number {
    return Math.floor(this.#truth.clock.wallMs());
  }

  draw<Value>(...values: Value[]): Value {
    return values[this.random.integer(0, values.length)] as Value;
  }

  newMachine(): SimulatedMachine {
    this.#machines += 1;
    const name = `machine ${this.#machines}`;
    return new SimulatedMachine(name, this.#world.createRuntime(name), this.target.access);
  }

  sleep(ms: number): Promise<void> {
    return this.#truth.timers.sleep(ms);
  }

  /** Production makes transfers and writes raw keys for some time. */
  async work(forMs: number): Promise<void> {
    for (const endMs = this.nowMs + forMs; this.nowMs < endMs; await this.sleep(this.random.integer(100, 900))) {
      const isDone = await this.#ledger.transfer(transactOf(clientOf(this.production)), this.random);
      expect(isDone, `production does not serve: ${this.#ledger.lastFailure}`);
      await this.#rawLedger.write(databaseOf(this.production).rawClient, this.random);
    }
  }

  /** Works, and notes a time in the middle that has to be restorable from then on. */
  async workCalmly(): Promise<void> {
    await this.work(1_500);
    this.calmTimesMs.push(this.nowMs);
    await this.work(this.options.intervalMs + 1_500);
  }

  /** Makes a machine the one in production. It must have every write that was acknowledged before `sinceMs`. */
  async promote(machine: SimulatedMachine, sinceMs = this.nowMs + 1): Promise<void> {
    const state = await this.stateOf(machine);
    const complaint = this.#ledger.judgeSuccessor(state, sinceMs) ?? this.#rawLedger.judgeSuccessor(state, sinceMs);
    this.#require(`${machine.name} serves a wrong state`, complaint);
    if (machine !== this.production) await this.production.wipe();
    this.production = machine;
  }

  async stateOf(machine: SimulatedMachine): Promise<LedgerState> {
    const { client, rawClient } = databaseOf(machine);
    return new Map([...(await readState(client)), ...(await readRawState(rawClient))]);
  }

  /** The state of a restore into a new machine, the time that the restore names, and its notes. */
  async restored(query: ArchiveQuery) {
    const machine = this.newMachine();
    const { header, notes } = await machine.restore(query, { isTrial: true });
    const state = await this.stateOf(machine);
    await machine.wipe();
    this.restores += 1;
    return { state, namedMs: header.timeMs, notes };
  }

  /** A restore gives the moment that it names. Only with a note, and only if `mayMiss`, is that an earlier one than was asked for. */
  async judgeRestore(atMs: number, mayMiss = false): Promise<void> {
    const { namedMs, notes, state } = await this.restored({ atMs });
    const what = `the restore to ${this.nowMs - atMs} ms ago`;
    expect(
      namedMs === atMs || (mayMiss && namedMs < atMs && notes.length > 0),
      `${what} is ${atMs - namedMs} ms earlier; notes: ${notes}`,
    );
    await this.judgeState(`${what} is wrong`, state, namedMs);
  }

  async judgeState(what: string, state: LedgerState, atMs: number): Promise<void> {
    const last = await this.stateOf(this.production);
    this.#require(what, this.#ledger.judge(state, { atMs, last, slackMs }));
    const hasUntilMs = atMs > this.nowMs ? atMs : atMs - roundMs - slackMs;
    this.#require(what, this.#rawLedger.judge(state, { hasUntilMs, lacksAfterMs: atMs + slackMs }));
  }

  /** Closes production, and judges the archive alone. */
  async judgeArchive(): Promise<void> {
    await this.production.stop();
    const files = new ArchiveFiles(this.target.access, this.#truth, new AbortController().signal);
    const { problems } = await verifyArchive(await ArchiveCatalog.read(files));
    expect(problems.length === 0, `the archive is not whole: ${problems.join('; ')}`);
    const latest = await this.restored({ atMs: Number.POSITIVE_INFINITY });
    await this.judgeState('the latest state is wrong', latest.state, this.nowMs + slackMs + 1);
    for (const atMs of this.calmTimesMs) await this.judgeRestore(atMs);
  }

  #require(what: string, complaint: string | undefined): void {
    expect(complaint === undefined, `${what}: ${complaint}`);
  }
}

/** @throws {ViolationError} unless the condition holds. */
export function expect(holds: boolean, complaint: string): asserts holds {
  if (!holds) throw new ViolationError(complaint);
}

/** The client of a machine's database. */
export function clientOf(machine: SimulatedMachine): MemoryDatabase['client'] {
  return databaseOf(machine).client;
}

function databaseOf({ database, name }: SimulatedMachine): MemoryDatabase {
  expect(database !== undefined, `${name} has no database`);
  return database;
}
