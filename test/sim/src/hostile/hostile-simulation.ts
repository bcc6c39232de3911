import type { StoreChannels } from '@flotilla/client';
import { MemoryDisk, SimulatedEngine } from '@flotilla/engine';
import type { kvrpcpb } from '@flotilla/protocol';
import { maxHeldMs } from '@flotilla/region';
import { createSeededRandom, type Random, type SimulatedRuntime } from '@flotilla/runtime';
import { SchedulerCore } from '@flotilla/scheduler';
import { type HistoryRecorder, type TestCluster, userOf } from '@flotilla/test-harness';
import { physicalOf, type WholeTransactionClient } from '@flotilla/transaction';
import { CollectionUsers, drawCollectionsPlan, itemsName } from '../collections/collection-simulation.ts';
import type { FaultContext } from '../fault-context.ts';
import { drawPlan, type SimulationPlan } from '../plan.ts';
import { type SimulationExtension, type SimulationOutcome, simulate } from '../simulation.ts';
import { ViolationError } from '../violation-error.ts';
import { AbandonedTransfers } from './abandoned-transfers.ts';
import { largeKey, largeValueBytes, type Sighting } from './arbitrary-requests.ts';
import { HostileUser } from './hostile-user.ts';
import { readStoredRecords } from './stored-records.ts';

const limitMs = 60_000;
/** A store's estimate of the scheduler's time may be wrong by this much. */
const maxRecordLeadMs = 1_005;
const maxOracleLeadMs = 2;

/** The plan of a seed of the profile `hostile`: that of `collections`, shorter and with fewer faults. */
export function drawHostilePlan(seed: number): SimulationPlan {
  // Only the collection's own operator splits regions, because a split among the hostile user's locks would block the last probes.
  const plan = drawCollectionsPlan(seed, drawPlan(seed, 'hostile', ['splits'], 1));
  return { ...plan, stores: 4, busyMs: createSeededRandom(seed).fork('hostile').integer(2_500, 4_000) };
}

/** Plays one seed of the profile `hostile`. */
export async function simulateHostile(seed: number, keepsHistory = false): Promise<SimulationOutcome> {
  // One name lies between those of the honest collections, and one behind them.
  const neighbours = new Neighbours(seed % 2 === 0 ? 'cart' : 'shop');
  const outcome = await simulate(drawHostilePlan(seed), { extension: neighbours, keepsHistory });
  return { ...outcome, counts: { ...outcome.counts, ...neighbours.counts } };
}

/** A hostile user beside the clients of the profile `collections` and a bank, all with the timestamps of the real oracle. */
class Neighbours implements SimulationExtension {
  readonly #collection: string;
  readonly #overheard: Sighting[] = [];
  // The first of the honest clients passes the guard too.
  readonly #honest = new CollectionUsers({
    planOf: (cluster, number) => ({
      admit: number === 1 ? userOf(cluster, itemsName) : undefined,
      through: (channels) => this.#tapped(channels),
    }),
    maxReshapingMs: 0,
  });
  #hostile: HostileUser | undefined;
  #transfers!: AbandonedTransfers;
  #root!: WholeTransactionClient<Uint8Array>;
  #scheduler!: SchedulerCore;
  #schedulerRuntime!: SimulatedRuntime;

  constructor(collection: string) {
    this.#collection = collection;
  }

  get history(): HistoryRecorder {
    return this.#honest.history;
  }

  get counts(): Record<string, number> {
    return { 'answered calls': this.#honest.counts['answered calls'] ?? 0, ...this.#hostile?.counts };
  }

  async prepare(context: FaultContext): Promise<void> {
    const { cluster } = context;
    const runtime = cluster.world.createRuntime('oracle');
    this.#schedulerRuntime = runtime;
    this.#scheduler = await cluster.run(SchedulerCore.open({ engine: new SimulatedEngine(new MemoryDisk()), runtime }));
    const { timestamps } = this.#scheduler;
    // The oracle begins behind the mock's last timestamp. The mock's clients await what they are given.
    await cluster.sleep(2);
    Object.assign(cluster.scheduler, { allocateTimestamps: (count: number) => timestamps.allocate(count) });
    this.#hostile = new HostileUser(cluster, this.#collection, timestamps);
    this.#transfers = new AbandonedTransfers(cluster, timestamps);
    this.#root = cluster.createTransactionClient('root');
    const own = this.#root.collection(this.#collection, { values: 'bytes' });
    await cluster.run(own.put(largeKey, new Uint8Array(largeValueBytes)));
    await this.#honest.prepare(context);
  }

  async disturb(context: FaultContext): Promise<void> {
    const { cluster, isOver } = context;
    const repeat = async (pauseMs: number, step: () => Promise<void>): Promise<void> => {
      for (; !isOver(); await cluster.clock.timers.sleep(pauseMs)) await step();
    };
    await Promise.all([
      this.#honest.disturb(context),
      this.#hostile?.work(context, (random) => this.#overhear(random)),
      repeat(500, () => this.#transfers.add()),
      repeat(20, () => this.#checkOracle()),
    ]);
  }

  async settle(context: FaultContext): Promise<void> {
    const { cluster } = context;
    await this.#honest.settle(context);
    await this.#checkRecordTimes(cluster);
    await cluster.run(this.#hostile?.lockFirstKey() ?? Promise.resolve(), limitMs);
    const names = await this.#demand(cluster, 'listing', this.#root.collections());
    if (!names.includes(itemsName)) throw new ViolationError(`listing: ${itemsName} is not among ${names}`);
    await this.#demand(cluster, 'transfers', this.#transfers.judge(this.#root));
    await this.#checkCollection(cluster);
    await cluster.run(Promise.all([this.#root.close(), this.#scheduler.close()]), limitMs);
  }

  async #checkOracle(): Promise<void> {
    const leadMs = (await this.#scheduler.timestamps.allocate()).physical - this.#schedulerRuntime.clock.wallMs();
    if (leadMs > maxOracleLeadMs) throw new ViolationError(`oracle: its time is ${leadMs} ms ahead of its clock`);
  }

  /** A recovery takes the latest record for the cluster's time. */
  async #checkRecordTimes(cluster: TestCluster): Promise<void> {
    const { versions } = await readStoredRecords(cluster);
    const leadMs = Math.max(...[...versions.values()].flat().map(physicalOf)) - this.#schedulerRuntime.clock.wallMs();
    if (leadMs > maxRecordLeadMs) throw new ViolationError(`records: one lies ${leadMs} ms beyond the cluster's time`);
  }

  /** A user may hold old versions back for an hour. After that, one pass leaves no lock, no hold and one version of each key. */
  async #checkCollection(cluster: TestCluster): Promise<void> {
    await this.#demand(cluster, 'garbage collection', this.#root.collect(0));
    this.#schedulerRuntime.clock.jumpWall(maxHeldMs + 10_000);
    await this.#collectAll(cluster);
    // The regions are clean now. The next pass leaves them out, except the one that is written.
    for (const value of [1, 2]) await this.#demand(cluster, 'put', this.#root.collection('last').put('key', value));
    await this.#collectAll(cluster);
  }

  async #collectAll(cluster: TestCluster): Promise<void> {
    const { safePoint, skippedRegions } = await this.#demand(cluster, 'garbage collection', this.#root.collect(0));
    const { holds, versions } = await readStoredRecords(cluster);
    const kept = [...versions.values()].filter((all) => all.filter((at) => at <= safePoint).length > 1).length;
    if (skippedRegions + holds + kept === 0) return;
    throw new ViolationError(
      `garbage collection: an hour later ${skippedRegions} regions have locks, ${holds} holds are left, and ${kept} keys have old versions`,
    );
  }

  #demand<Result>(cluster: TestCluster, check: string, call: Promise<Result>): Promise<Result> {
    return cluster.run(call, limitMs).catch((error: Error) => {
      throw error instanceof ViolationError ? error : new ViolationError(`${check}: ${error.message}`);
    });
  }

  #overhear(random: Random): Sighting | undefined {
    const recent = (random.fraction() < 0.5 ? this.#overheard : this.#transfers.secondaries).slice(-3);
    return recent[random.integer(0, Math.max(1, recent.length))];
  }

  /** Tells the hostile user the keys and timestamps of an honest client's writes, which is more than a real user learns. */
  #tapped(inner: StoreChannels): StoreChannels {
    return {
      attempt: (storeId, method, request, ...rest) => {
        const sent = request as Partial<kvrpcpb.PrewriteRequest & kvrpcpb.WriteEntryRequest>;
        const [key, start] = [sent.mutations?.at(-1)?.key ?? sent.key, sent.startVersion ?? sent.startTs];
        if (key !== undefined && start !== undefined) this.#overheard.push({ key, start });
        return inner.attempt(storeId, method, request, ...rest);
      },
      stream: (storeId, method, request) => inner.stream(storeId, method, request),
      doubt: (storeId) => inner.doubt(storeId),
      close: () => inner.close(),
    };
  }
}
