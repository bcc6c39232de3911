import { createSeededRandom, type Random } from '@flotilla/runtime';
import {
  cancelOrders,
  describeVerdict,
  HistoryRecorder,
  isPassed,
  type TestCluster,
  type TestNode,
  type TransactionClientPlan,
} from '@flotilla/test-harness';
import type { Collection, TransactionClient } from '@flotilla/transaction';
import type { FaultContext } from '../fault-context.ts';
import { drawPlan, type SimulationPlan } from '../plan.ts';
import { type SimulationExtension, type SimulationOutcome, simulate } from '../simulation.ts';
import { TxnAnswers } from '../txn-answers.ts';
import { Life } from '../txn-life.ts';
import { ViolationError } from '../violation-error.ts';
import { answeredOf } from './collection-history.ts';
import { CollectionRegions } from './collection-regions.ts';
import { CollectionWorkload } from './collection-workload.ts';
import { judgeCollection } from './judge-collection.ts';

/** The collection of this profile's clients. */
export const itemsName = 'items';
const limitMs = 60_000;

/**
 * The plan of a seed of the profile `collections`: short and dense, with no other clients. It keeps the default pace, because the timers
 * of watches and of expiry cannot be slowed.
 */
export function drawCollectionsPlan(seed: number, plan = drawPlan(seed, 'collections', [], 1)): SimulationPlan {
  const random = createSeededRandom(seed).fork('collections');
  return {
    ...plan,
    stores: random.integer(4, 6),
    replicas: 3,
    clients: 0,
    txnClients: 0,
    sweepsExpiredKeys: true,
    busyMs: random.integer(9_000, 13_000),
    meanPauseMs: random.integer(100, 400),
    gapMs: random.integer(1_000, 3_000),
    config: {
      ...plan.config,
      // The scheduler's orders come with the answers to heartbeats.
      regionHeartbeatIntervalMs: 300,
      ...(plan.active.has('splits') ? { regionMaxBytes: 12_000, regionSplitBytes: 8_000 } : {}),
    },
  };
}

/** Plays one seed of the profile `collections`. */
export async function simulateCollections(seed: number, keepsHistory = false): Promise<SimulationOutcome> {
  const users = new CollectionUsers();
  const outcome = await simulate(drawCollectionsPlan(seed), { extension: users, keepsHistory });
  return {
    ...outcome,
    counts: { ...users.counts, 'keys collected under watches': outcome.counts?.['collected keys'] ?? 0 },
  };
}

/** How another profile uses {@link CollectionUsers}. */
export interface CollectionUsersOptions {
  /** How a client's requests are guarded and carried. */
  readonly planOf?: (cluster: TestCluster, number: number) => TransactionClientPlan;
  /** How long the clients go on after the last fault, until their regions have been split, merged and moved. */
  readonly maxReshapingMs?: number;
}

/** Three clients that write, of which one keeps dying, and two watchers. */
export class CollectionUsers implements SimulationExtension {
  history!: HistoryRecorder;
  counts: Record<string, number> = {};
  readonly #options: CollectionUsersOptions;
  readonly #answers = new TxnAnswers();
  readonly #ending = new AbortController();
  readonly #oddities: string[] = [];
  readonly #crashed = new Set<TestNode['run']>();
  #clients: TransactionClient<Uint8Array>[] = [];
  #workload!: CollectionWorkload;
  #regions!: CollectionRegions;
  #watching!: Promise<unknown>;
  #life!: Life;
  #lives = 0;
  #partitions = 0;
  #isCut = false;

  constructor(options: CollectionUsersOptions = {}) {
    this.#options = options;
  }

  async prepare(context: FaultContext): Promise<void> {
    const { cluster, plan } = context;
    this.history = new HistoryRecorder(cluster.clock.clock);
    this.#regions = new CollectionRegions(context, itemsName);
    this.#workload = new CollectionWorkload({
      history: this.history,
      runtime: cluster.clock,
      hasTrueClocks: !plan.active.has('clockJumps') && !plan.active.has('clockDrift'),
      onOddity: (text) => this.#oddities.push(text),
    });
    const options = { config: { timeoutMs: 3_000, requestTimeoutMs: 2_000 }, routing: { retryMaxMs: 500 } };
    this.#clients = [1, 2].map((number) =>
      cluster.createTransactionClient(`collection user ${number}`, {
        ...options,
        config: { ...options.config, scanAheadAfterPairs: 1 },
        ...this.#options.planOf?.(cluster, number),
      }),
    );
    this.#beginLife(cluster);
    const watch = (number: number) =>
      this.#workload.watch(
        this.#clients.map(itemsOf),
        cluster.world.random.fork(`watcher ${number}`),
        this.#ending.signal,
      );
    this.#watching = Promise.all([1, 2].map(watch));
    this.#watching.catch(() => {});
  }

  async disturb(context: FaultContext): Promise<void> {
    await this.#work(context, 'under faults', context.isOver);
  }

  async settle(context: FaultContext): Promise<void> {
    const { cluster } = context;
    // Faults have thwarted every order of a kind in some seeds. The clients go on until one has succeeded.
    const endMs = cluster.world.nowMs + (this.#options.maxReshapingMs ?? 10_000);
    const isReshaped = (): boolean => this.#regions.hasSeenAll || cluster.world.nowMs >= endMs;
    await cluster.run(this.#work(context, 'after faults', isReshaped), limitMs);
    const first = this.#clients[0] as TransactionClient<Uint8Array>;
    // Faults thwart many of the mortal user's garbage collections. This one makes sure that the running watches see one.
    await cluster.run(
      first.collect(3_000).catch(() => {}),
      limitMs,
    );
    const finishing = this.#workload.finish(itemsOf(first), limitMs);
    const complaint = await cluster.run(Promise.race([finishing, this.#watching]), 2 * limitMs);
    this.#ending.abort();
    cancelOrders(cluster);
    this.#count();
    this.#judge();
    if (typeof complaint === 'string') throw new ViolationError(complaint);
    await cluster.run(checkLaterWrites(first), 4 * limitMs);
    const closing = [
      ...this.#clients.map((one) => one.close()),
      Promise.race([this.#life.client.close(), this.#life.died]),
    ];
    await cluster.run(Promise.all([this.#watching, ...closing]), limitMs);
  }

  async #work({ cluster, plan }: FaultContext, phase: string, isOver: () => boolean): Promise<void> {
    const repeat = async (who: string, meanPauseMs: number, step: (random: Random) => unknown): Promise<void> => {
      const random = cluster.world.random.fork(`${who} ${phase}`);
      while (!isOver()) {
        await step(random);
        await cluster.clock.timers.sleep(random.fraction() * 2 * meanPauseMs);
      }
    };
    const loops = [
      ...this.#clients.map((client, at) =>
        repeat(`user ${at}`, plan.meanPauseMs, (random) => this.#workload.act(itemsOf(client), random)),
      ),
      repeat('mortal user', plan.meanPauseMs, (random) => this.#actOrDie(cluster, plan, random)),
      repeat('operator', 400, () => this.#regions.reshape()),
      repeat('observer', 100, () => this.#noteFaults(cluster)),
    ];
    await Promise.race([Promise.all(loops), this.#watching]);
  }

  /** A client that dies leaves its locks in the way of watches. In two of three seeds it also collects old versions, which resets watches. */
  async #actOrDie(cluster: TestCluster, { seed }: SimulationPlan, random: Random): Promise<void> {
    const life = this.#life;
    if (random.fraction() < 0.1) life.dieAfter(random.integer(1, 8));
    const collects = seed % 3 !== 1 && random.fraction() < 0.15;
    const acting = collects
      ? collectOrGiveUp(life.client, random.integer(0, 2_000), cluster)
      : this.#workload.act(itemsOf(life.client), random);
    if (await Promise.race([acting.then(() => false), life.died.then(() => true)])) this.#beginLife(cluster);
  }

  #beginLife(cluster: TestCluster): void {
    this.#lives += 1;
    this.#life = new Life(`mortal user ${this.#lives}`, { cluster, timeScale: 1, answers: this.#answers });
  }

  #noteFaults({ network, nodes }: TestCluster): void {
    for (const { run } of nodes) if (run.isOver) this.#crashed.add(run);
    const isCut = nodes.some((from) => nodes.some((to) => network.isCut(from.storeId, to.storeId)));
    if (isCut && !this.#isCut) this.#partitions += 1;
    this.#isCut = isCut;
  }

  #count(): void {
    const operations = this.history.operations();
    const reports = answeredOf(operations, 'watch').map(({ output }) => output.type);
    this.counts = {
      crashes: this.#crashed.size,
      partitions: this.#partitions,
      ...this.#regions.counts,
      'answered calls': operations.filter(({ op, outcome }) => op !== 'watch' && outcome === 'ok').length,
      'calls of unknown outcome': operations.filter(({ outcome }) => outcome === 'info').length,
      'dead clients': this.#lives - 1,
      'watched changes': reports.filter((type) => type !== 'current' && type !== 'reset').length,
      'watched expiries': reports.filter((type) => type === 'expire').length,
      resets: reports.filter((type) => type === 'reset').length,
    };
  }

  #judge(): void {
    const failed = judgeCollection(this.history.operations()).find((verdict) => !isPassed(verdict));
    const complaint = (failed && describeVerdict(failed)) ?? this.#oddities[0] ?? this.#answers.violation;
    if (complaint !== undefined) throw new ViolationError(complaint);
  }
}

/** A snapshot has no write that began after it, also where no store has heard of the snapshot before that write. */
async function checkLaterWrites(client: TransactionClient<Uint8Array>): Promise<void> {
  const items = itemsOf(client);
  const patience = { timeoutMs: limitMs };
  for (const value of ['first', 'second']) {
    const view = (await client.snapshot(patience)).in(items);
    await items.put('later', value, patience);
    if ((await view.get('later')) === value) throw new ViolationError('snapshot: it shows a later write');
  }
}

/** A garbage collection waits up to an hour for a region without a majority, and faults are healed only when the users have stopped. */
async function collectOrGiveUp(
  client: TransactionClient<Uint8Array>,
  lifetimeMs: number,
  { clock }: TestCluster,
): Promise<void> {
  const patience = new AbortController();
  const timer = clock.timers.after(limitMs, () => patience.abort());
  await client.collect(lifetimeMs, patience.signal).catch(() => {});
  timer.cancel();
}

function itemsOf(client: TransactionClient<Uint8Array>): Collection<string> {
  return client.collection(itemsName, { values: 'text' });
}
