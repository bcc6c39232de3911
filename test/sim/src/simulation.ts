import { isEntryKey, isForTransactions, splitEntryKey } from '@flotilla/region';
import {
  awaitEqualReplicas,
  ClusterObserver,
  checkBank,
  checkFinalValues,
  checkListAppend,
  checkRegister,
  checkSet,
  checkSnapshotIsolation,
  describeVerdict,
  formatHistory,
  HistoryRecorder,
  isPassed,
  type Json,
  RaftMessageChecker,
  type TestNode,
  type Verdict,
} from '@flotilla/test-harness';
import { queueCollectionPrefix, type TransactionClient, TransactionError, userKeyOf } from '@flotilla/transaction';
import type { Ambushes } from './ambushes.ts';
import { bank } from './bank.ts';
import { createFaultContext } from './create-fault-context.ts';
import { formatElleHistory } from './elle-history.ts';
import { EventTrace } from './event-trace.ts';
import type { FaultContext } from './fault-context.ts';
import { calm, disturb } from './faults.ts';
import { probeSuffix, textOf } from './key-space.ts';
import { type Coverage, DrawnCluster } from './limits.ts';
import { describePlan, type SimulationPlan } from './plan.ts';
import { letValueRot } from './silent-rot.ts';
import { type Histories, SimClient } from './sim-client.ts';
import { TxnAnswers } from './txn-answers.ts';
import { TxnClient, transactionalBank } from './txn-client.ts';
import { awaitNoUnrest, restWithinMs, unrestOf } from './unrest.ts';
import { ViolationError } from './violation-error.ts';

/** An election timeout with ticks of 100 ms. */
const electionMs = 1_000;
/** Within so many election timeouts after the last fault every region has to take a write. */
const electionsToProgress = 10;
/** A store lets a request wait for up to 10 s, by a clock that may have been ten times too slow when the wait began. */
const answersWithinMs = 110_000;
/** Within this virtual time all replicas have to be equal: snapshots may have to be sent, one after the other. */
const convergenceMs = 120_000;

/** How a simulation ended. */
export interface SimulationOutcome extends Partial<Coverage> {
  readonly seed: number;
  readonly traceHash: string;
  readonly virtualMs: number;
  readonly operations: number;
  readonly regions: number;
  /** The first violation, with the end of the trace; `undefined` when all held. */
  readonly failure: { readonly message: string; readonly tail: readonly string[] } | undefined;
  /** The history of all clients, as NDJSON; `undefined` unless it was asked for. */
  readonly history: string | undefined;
  /** The history of transactions over lists, in Elle's format. */
  readonly elleHistory: string | undefined;
}

/** A fault with checks of its own, which a profile adds to a simulation. Each step may throw a `ViolationError`. */
export interface SimulationExtension {
  /** What the extension's own clients did and saw, from `prepare` on. */
  readonly history?: HistoryRecorder;
  /** Called before anything goes wrong. */
  prepare(context: FaultContext): Promise<void>;
  /** Runs beside the other faults, until they are over. */
  disturb(context: FaultContext): Promise<void>;
  /** Waits, after the last fault, until the cluster has got over this one, which it has to by `deadlineMs`. */
  settle(context: FaultContext, deadlineMs: number): Promise<void>;
  /** Called when the replicas are equal. */
  judge?(context: FaultContext): void;
}

/** Plays one plan to its end. Whatever goes wrong in it is its outcome; it does not reject. */
export async function simulate(
  plan: SimulationPlan,
  {
    keepsHistory = false,
    extension,
  }: { readonly keepsHistory?: boolean; readonly extension?: SimulationExtension } = {},
): Promise<SimulationOutcome> {
  const simulation = await Simulation.create(plan);
  let message: string | undefined;
  try {
    await simulation.play(extension);
  } catch (error) {
    message = error instanceof ViolationError ? error.message : String((error as Error)?.stack ?? error);
  }
  // Whatever else has gone wrong is likely to follow from that.
  const [broken] = simulation.brokenInvariants;
  if (broken !== undefined) message = `a call has broken an invariant of its store: ${broken.stack}`;
  return simulation.outcome(message, keepsHistory, extension?.history);
}

class Simulation {
  readonly #plan: SimulationPlan;
  readonly #cluster: DrawnCluster;
  readonly #trace: EventTrace;
  readonly #messages = new RaftMessageChecker();
  readonly #histories: Histories;
  /** The histories of transactions. */
  readonly #transactions: { readonly lists: HistoryRecorder; readonly banks: HistoryRecorder };
  readonly #answers = new TxnAnswers();
  readonly #excused = new Set<TestNode>();
  #clients: SimClient[] = [];
  #txnClients: TxnClient[] = [];
  #ambushes: Ambushes | undefined;
  #isOver = false;

  private constructor(plan: SimulationPlan, cluster: DrawnCluster) {
    this.#plan = plan;
    this.#cluster = cluster;
    this.#trace = new EventTrace(() => cluster.world.nowMs);
    this.#trace.note(describePlan(plan));
    cluster.network.filter = (message, from) => {
      this.#trace.message(message, from);
      this.#messages.note(message);
      this.#ambushes?.note(message, from);
      return true;
    };
    cluster.network.onSnapshot = (message, from) => {
      this.#trace.message(message, from);
      this.#messages.note(message);
    };
    const record = (): HistoryRecorder => new HistoryRecorder(cluster.clock.clock);
    this.#histories = { registers: record(), lists: record(), sets: record(), banks: record() };
    this.#transactions = { lists: record(), banks: record() };
  }

  static async create(plan: SimulationPlan): Promise<Simulation> {
    const { seed, config, hasDefaultLimits, sweepsExpiredKeys, syncMs } = plan;
    const options = {
      seed,
      config,
      hasDefaultLimits,
      isFlooded: plan.active.has('floods'),
      sweepsExpiredKeys,
      syncMs,
      marksDatabases: true,
      slowReads: true,
    };
    return new Simulation(plan, new DrawnCluster({ ...options, sharesClients: true }));
  }

  get brokenInvariants(): readonly Error[] {
    return this.#cluster.brokenInvariants;
  }

  outcome(message: string | undefined, keepsHistory: boolean, added: HistoryRecorder | undefined): SimulationOutcome {
    const all = [...Object.values(this.#histories), ...Object.values(this.#transactions), ...(added ? [added] : [])];
    const histories = keepsHistory ? all : undefined;
    const counts = this.#clients.map(({ tally }) => tally.ok + tally.fail + tally.info);
    return {
      ...this.#cluster.coverage,
      seed: this.#plan.seed,
      traceHash: this.#trace.hash,
      virtualMs: this.#cluster.world.nowMs,
      operations: counts.reduce((sum, count) => sum + count, added?.operations().length ?? 0),
      regions: this.#cluster.scheduler.isBootstrapped() ? this.#cluster.scheduler.regions().length : 0,
      failure: message === undefined ? undefined : { message, tail: this.#trace.tail() },
      history: histories?.map(({ events }) => formatHistory(events)).join(''),
      elleHistory: keepsHistory ? formatElleHistory(this.#transactions.lists.events) : undefined,
    };
  }

  async play(extension: SimulationExtension | undefined): Promise<void> {
    const cluster = this.#cluster;
    const { stores, replicas = stores } = this.#plan;
    await cluster.grow(replicas);
    while (cluster.nodes.length < stores) await cluster.addNode();
    const observer = new ClusterObserver(cluster, 200 * this.#plan.timeScale);
    const base = { cluster, plan: this.#plan, trace: this.#trace, excused: this.#excused, isOver: () => this.#isOver };
    const context = createFaultContext(base, this.#histories);
    this.#ambushes = context.ambushes;
    let areReplicasEqual = false;
    const repairing = context.losses.repair(context, () => areReplicasEqual);
    if (extension !== undefined) await extension.prepare(context);
    await this.#busyPhase(context, observer.regionStarts, extension);
    await calm(context);
    const restByMs = cluster.world.nowMs + restWithinMs * this.#plan.timeScale;
    if (this.#plan.probesRegions !== false) await this.#quietPhase();
    if (extension !== undefined) await extension.settle(context, restByMs);
    await context.floods.judge();
    // The users of an extension may work beyond that minute, and their last write still has to reach every disk.
    const lastWriteByMs = extension === undefined ? 0 : cluster.world.nowMs + 2_000 * this.#plan.timeScale;
    await awaitNoUnrest(cluster, Math.max(restByMs, lastWriteByMs), () => this.#unrest());
    this.#require(await awaitEqualReplicas(cluster, convergenceMs * this.#plan.timeScale));
    extension?.judge?.(context);
    await this.#letValueRot();
    areReplicasEqual = true;
    await cluster.run(repairing);
    await this.#judge();
    await this.#judgeTransactions();
    this.#require(this.#messages.verdict());
    for (const verdict of await observer.finalVerdicts(answersWithinMs * this.#plan.timeScale)) this.#require(verdict);
    observer.stop();
    for (const client of this.#clients) await client.close();
    for (const client of this.#txnClients) await cluster.run(client.close(), 60_000 * this.#plan.timeScale);
    await cluster.close();
  }

  /** Clients work while everything goes wrong. */
  async #busyPhase(
    context: FaultContext,
    regionStarts: ReadonlySet<string>,
    extension?: SimulationExtension,
  ): Promise<void> {
    const cluster = this.#cluster;
    const { meanPauseMs, timeScale } = this.#plan;
    const shared = {
      cluster,
      histories: this.#histories,
      trace: this.#trace,
      meanPauseMs,
      timeScale,
      banks: [],
      regionStarts,
    };
    this.#clients = Array.from({ length: this.#plan.clients }, (_, number) => new SimClient(number, shared));
    await this.#openBank();
    const workers = [...this.#clients, ...this.#txnClients];
    const working = Promise.all(workers.map((client) => client.work(() => this.#isOver)));
    const disturbing = Promise.all([disturb(context), extension?.disturb(context)]);
    const watching = this.#watch();
    const over = cluster.clock.timers.sleep(this.#plan.busyMs);
    await cluster.run(
      Promise.race([over, working.then(() => over), disturbing.then(() => over), watching]),
      this.#plan.busyMs + 1,
    );
    this.#isOver = true;
    await cluster.run(Promise.all([working, disturbing, watching]), 120_000 * timeScale);
  }

  /** Some seeds have transactions, whose money has to be there before anything goes wrong. */
  async #openBank(): Promise<void> {
    const { meanPauseMs, timeScale, txnClients } = this.#plan;
    const shared = {
      cluster: this.#cluster,
      trace: this.#trace,
      meanPauseMs,
      timeScale,
      answers: this.#answers,
      ...this.#transactions,
    };
    // Processes of one history have numbers of their own.
    this.#txnClients = Array.from({ length: txnClients }, (_, number) => new TxnClient(number, shared));
    await this.#cluster.run(this.#txnClients[0]?.open() ?? Promise.resolve(), 60_000 * timeScale);
  }

  /** Checks that transactions saw snapshot isolation, and that the locks of dead clients can be cleaned up. */
  async #judgeTransactions(): Promise<void> {
    const [first] = this.#txnClients;
    if (first === undefined) return;
    const { timeScale } = this.#plan;
    // Whoever was last to die has been silent for longer than its locks live, which count in its age.
    await this.#cluster.sleep(30_000 * timeScale);
    await this.#cluster.run(first.readAll(), 60_000 * timeScale);
    const left = await this.#cluster.run(first.cleanUp(), 120_000 * timeScale);
    if (left > 0) throw new ViolationError(`locks of dead clients are left in ${left} regions`);
    if (this.#answers.violation !== undefined) throw new ViolationError(this.#answers.violation);
    this.#require(checkSnapshotIsolation(this.#transactions.lists.operations()));
    this.#require(checkBank(this.#transactions.banks.operations(), transactionalBank));
  }

  /** Complains as soon as a store has stopped by itself without a reason. */
  async #watch(): Promise<void> {
    while (!this.#isOver) {
      await this.#cluster.clock.timers.sleep(100 * this.#plan.timeScale);
      this.#require(this.#messages.verdict());
      this.#requireNoStop();
    }
  }

  #requireNoStop(): void {
    for (const node of this.#cluster.nodes) {
      if (node.fatal === undefined || this.#excused.has(node)) continue;
      const { message, cause } = node.fatal;
      const reason = cause instanceof Error ? (cause.stack ?? cause.message) : String(cause);
      throw new ViolationError(`${node.name} stopped: ${message}: ${reason}`);
    }
  }

  /** With the faults gone, every region takes a write soon. */
  async #quietPhase(): Promise<void> {
    const cluster = this.#cluster;
    const limitMs = electionsToProgress * electionMs * this.#plan.timeScale;
    const patience = {
      retryUnknownWrites: true,
      requestTimeoutMs: limitMs,
      attemptTimeoutMs: limitMs / 20,
      retryMaxMs: limitMs / 100,
      maxAttempts: 10_000,
    };
    const client = cluster.createClient('probe', patience);
    const transactions = cluster.createTransactionClient('transactional probe', {
      routing: patience,
      config: { timeoutMs: limitMs },
    });
    const starts = cluster.scheduler.regions().map(({ region }) => Buffer.from(region.startKey));
    const probes = starts.map(async (start) => {
      // Raw calls do not reach the keys of transactions. A region may also begin at the record of a safe point.
      const userKey = userKeyOf(start) ?? (isForTransactions(start) ? start.subarray(1) : undefined);
      // No client chooses the keys of an index. The profile that has indexes reads them to their end.
      if (userKey !== undefined && isEntryKey(userKey) && splitEntryKey(userKey) === undefined) return;
      const key = Buffer.concat([userKey ?? start, Buffer.from(probeSuffix)]);
      const value = Buffer.from('here');
      const put = userKey === undefined ? client.raw.put(key, value) : putForCertain(transactions, key, value);
      await put.catch((error: Error) => {
        this.#requireNoStop();
        throw new ViolationError(
          `no progress within ${electionsToProgress} election timeouts: region at ${start}: ${error.message}`,
        );
      });
    });
    await cluster.run(Promise.all(probes), limitMs + 10_000);
    await client.close();
    await cluster.run(transactions.close(), limitMs);
  }

  #unrest(): string[] {
    const { scheduler } = this.#cluster;
    const regions = scheduler.regions().map(({ region }) => region);
    const operators = regions.filter(({ id }) => !scheduler.isSettled(id)).map(({ id }) => `in region ${id}`);
    return unrestOf(this.#cluster, { regions, operators });
  }

  /** In plans with disk damage, also corrupts a value silently, which only the comparison of replicas finds. */
  async #letValueRot(): Promise<void> {
    if (!this.#plan.active.has('damage')) return;
    const cluster = this.#cluster;
    const random = cluster.world.random.fork('silent rot');
    const complaint = await letValueRot(cluster, this.#trace, random, convergenceMs * this.#plan.timeScale);
    if (complaint !== undefined) throw new ViolationError(complaint);
  }

  /** Reads what is there at the end, and judges what clients saw. */
  async #judge(): Promise<void> {
    const cluster = this.#cluster;
    const { registers, lists, sets, banks } = this.#histories;
    const client = cluster.createClient('final', {
      requestTimeoutMs: 20_000 * this.#plan.timeScale,
      maxAttempts: 10_000,
    });
    const values = new Map<string, Json>();
    const keys = new Set(registers.operations().map(({ key }) => key));
    for (const key of keys) {
      const value = textOf(await cluster.run(client.raw.get(Buffer.from(key))));
      if (value !== null) values.set(key, value);
    }
    await client.close();
    this.#require(checkFinalValues(registers.operations(), values));
    this.#require(checkRegister(registers.operations()));
    this.#require(checkListAppend(lists.operations()));
    this.#require(checkSet(sets.operations()));
    this.#require(checkBank(banks.operations(), bank));
  }

  #require(verdict: Verdict): void {
    if (!isPassed(verdict)) throw new ViolationError(describeVerdict(verdict));
  }
}

/** Writes one key, again while nobody can tell whether the transaction took effect. */
async function putForCertain(
  transactions: TransactionClient<Uint8Array>,
  key: Uint8Array,
  value: Uint8Array,
): Promise<void> {
  for (;;) {
    try {
      const entry = splitEntryKey(key);
      if (entry === undefined) await transactions.transaction(async (transaction) => transaction.put(key, value));
      // A queue would take a foreign key for a job. A batch writes even the deletion of an absent key.
      else if (entry.name.startsWith(queueCollectionPrefix))
        await transactions
          .collection(entry.name, { keys: 'bytes' })
          .batch([{ type: 'delete', key: entry.key }], { timeoutMs: 600_000 });
      else {
        const entries = transactions.collection(entry.name, { keys: 'bytes', values: 'bytes' });
        await entries.put(entry.key, value, { timeoutMs: 600_000 }).catch((error: Error) => {
          // A collection with an index takes no such value.
          if (!error.message.includes('neither JSON nor structured')) throw error;
          return entries.batch([{ type: 'delete', key: entry.key }], { timeoutMs: 600_000 });
        });
      }
      return;
    } catch (error) {
      if (!(error instanceof TransactionError && error.code === 'outcomeUnknown')) throw error;
    }
  }
}
