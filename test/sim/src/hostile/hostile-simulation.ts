import type { StoreChannels } from '@flotilla/client';
import { MemoryDisk, SimulatedEngine } from '@flotilla/engine';
import { type kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { indexJobKey, maxHeldMs } from '@flotilla/region';
import { createSeededRandom, type Random, type SimulatedRuntime } from '@flotilla/runtime';
import { SchedulerCore } from '@flotilla/scheduler';
import { type HistoryRecorder, ProtocolClient, type TestCluster, userOf } from '@flotilla/test-harness';
import {
  clusterKeyOf,
  maxTimestamp,
  physicalOf,
  queueCollectionPrefix,
  type TransactionClient,
} from '@flotilla/transaction';
import { withAttempts } from '../attempts.ts';
import { CollectionUsers, drawCollectionsPlan, itemsName } from '../collections/collection-simulation.ts';
import type { FaultContext } from '../fault-context.ts';
import { drawPlan, type SimulationPlan } from '../plan.ts';
import { type SimulationExtension, type SimulationOutcome, simulate } from '../simulation.ts';
import { ViolationError } from '../violation-error.ts';
import { AbandonedTransfers } from './abandoned-transfers.ts';
import { largeKey, largeValueBytes, type Sighting } from './arbitrary-requests.ts';
import { HostileUser } from './hostile-user.ts';
import { usersName } from './index-workload.ts';
import { IndexedNeighbour } from './indexed-neighbour.ts';
import { QueueNeighbour } from './queue-neighbour.ts';
import { readStoredRecords, type StoredRecords } from './stored-records.ts';

const limitMs = 60_000;
/** A store's estimate of the scheduler's time may be wrong by this much. */
const maxRecordLeadMs = 1_005;
const maxOracleLeadMs = 2;
/** A node holds the snapshot of a step that has waited for the user's locks, and renews that hold for a minute at a time. */
const liveHoldMs = 120_000;
/** The hostile user's collection. The names lie at different places among the honest ones, and nodes count the jobs of the last. */
const ownNames = ['cart', 'shop', `${queueCollectionPrefix}own`];

/** The plan of a seed of the profile `hostile`: that of `collections`, shorter and with fewer faults. */
export function drawHostilePlan(seed: number): SimulationPlan {
  // Only the collection's own operator splits regions, because a split among the hostile user's locks would block the last probes.
  const plan = drawCollectionsPlan(seed, drawPlan(seed, 'hostile', ['splits', 'descriptors'], 1));
  return { ...plan, stores: 4, busyMs: createSeededRandom(seed).fork('hostile').integer(2_500, 4_000) };
}

/** Plays one seed of the profile `hostile`. */
export async function simulateHostile(seed: number, keepsHistory = false): Promise<SimulationOutcome> {
  const neighbours = new Neighbours(ownNames[Math.floor(seed / 3) % ownNames.length] as string);
  const outcome = await simulate(drawHostilePlan(seed), { extension: neighbours, keepsHistory });
  return { ...outcome, counts: { ...outcome.counts, ...neighbours.counts } };
}

/** A hostile user beside the clients of the profile `collections`, a bank, indexes and a queue, all with the timestamps of the real oracle. */
class Neighbours implements SimulationExtension {
  readonly #collection: string;
  readonly #overheard: Sighting[] = [];
  // The first of the honest clients passes the guard too.
  readonly #honest = new CollectionUsers({
    planOf: (cluster, number) => ({
      admit: number === 1 ? userOf(cluster, itemsName) : undefined,
      through: withAttempts((inner) => this.#tapped(inner)),
    }),
    maxReshapingMs: 0,
  });
  #hostile: HostileUser | undefined;
  #transfers!: AbandonedTransfers;
  #indexed: IndexedNeighbour | undefined;
  #queue: QueueNeighbour | undefined;
  #root!: TransactionClient<Uint8Array>;
  #scheduler!: SchedulerCore;
  #schedulerRuntime!: SimulatedRuntime;

  constructor(collection: string) {
    this.#collection = collection;
  }

  get history(): HistoryRecorder {
    return this.#honest.history;
  }

  get counts(): Record<string, number> {
    const answered = this.#honest.counts['answered calls'] ?? 0;
    return { 'answered calls': answered, ...this.#indexed?.counts, ...this.#queue?.counts, ...this.#hostile?.counts };
  }

  async prepare(context: FaultContext): Promise<void> {
    const { cluster, plan } = context;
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
    this.#indexed = new IndexedNeighbour(cluster, !plan.active.has('clockJumps') && !plan.active.has('clockDrift'));
    await this.#indexed.prepare();
    this.#queue = new QueueNeighbour(cluster);
    await this.#honest.prepare(context);
  }

  async disturb(context: FaultContext): Promise<void> {
    const { cluster, isOver } = context;
    const random = cluster.world.random.fork('honest neighbours');
    const repeat = async (pauseMs: number, step: () => Promise<void> | undefined): Promise<void> => {
      for (; !isOver(); await cluster.clock.timers.sleep(pauseMs)) await step();
    };
    await Promise.all([
      this.#honest.disturb(context),
      this.#hostile?.work(context, (own) => this.#overhear(own)),
      repeat(500, () => this.#transfers.add()),
      repeat(400, () => this.#indexed?.write(random)),
      repeat(1_500, () => this.#indexed?.changeSchema(random)),
      repeat(1_000, () => this.#queue?.add()),
      repeat(20, () => this.#checkOracle()),
    ]);
  }

  async settle(context: FaultContext): Promise<void> {
    const { cluster } = context;
    await this.#honest.settle(context);
    await this.#indexed?.changeLeader();
    await this.#demand(cluster, 'indexes', this.#indexed?.judge() ?? Promise.resolve());
    await this.#demand(cluster, 'queues', this.#queue?.judge() ?? Promise.resolve());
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

  /** Each look at the records also checks those of the hostile user's collection, all of which that user may read. */
  async #readRecords(cluster: TestCluster): Promise<StoredRecords> {
    const records = await readStoredRecords(cluster);
    if (!records.withSecret.has(this.#collection)) return records;
    throw new ViolationError("secrets: a node has copied another collection's data to where the hostile user reads");
  }

  /** A recovery takes the latest record for the cluster's time. */
  async #checkRecordTimes(cluster: TestCluster): Promise<void> {
    const { versions } = await this.#readRecords(cluster);
    const leadMs = Math.max(...[...versions.values()].flat().map(physicalOf)) - this.#schedulerRuntime.clock.wallMs();
    if (leadMs > maxRecordLeadMs) throw new ViolationError(`records: one lies ${leadMs} ms beyond the cluster's time`);
  }

  /** A user may hold old versions back for an hour. After that, one pass leaves no lock, no hold and one version of each key. */
  async #checkCollection(cluster: TestCluster): Promise<void> {
    await this.#demand(cluster, 'garbage collection', this.#root.collect(0));
    this.#schedulerRuntime.clock.jumpWall(maxHeldMs + 10_000);
    // A node's steps of an honest change take locks too, which a collection would rightly leave.
    for (const name of [this.#collection, usersName]) await this.#awaitSchemaChange(cluster, name);
    await this.#collectAll(cluster);
    // The regions are clean now. The next pass leaves them out, except the one that is written.
    for (const value of [1, 2]) await this.#demand(cluster, 'put', this.#root.collection('last').put('key', value));
    await this.#collectAll(cluster);
  }

  /** Whatever the user has stored, a node's work on it comes to an end once the user's locks are gone, and the node's hold with them. */
  async #awaitSchemaChange(cluster: TestCluster, collection: string): Promise<void> {
    const client = new ProtocolClient(cluster, 'observer');
    const key = indexJobKey(collection);
    const get = { key, version: maxTimestamp };
    const endMs = cluster.world.nowMs + liveHoldMs;
    for (let looks = 0; cluster.world.nowMs < endMs; looks += 1) {
      const outcome = await cluster.run(client.send(clusterKeyOf(key), tinykvpb.TinyKv.kvGet, get));
      if (outcome.type === 'answered' && outcome.response.notFound) return;
      // The first collection removes the locks. A later one removes the rows of a build that has failed since.
      if (looks % 10 === 0) await this.#demand(cluster, 'garbage collection', this.#root.collect(0));
      else await cluster.sleep(500);
    }
    throw new ViolationError(`schema change: the nodes do not come to an end with the records of ${collection}`);
  }

  async #collectAll(cluster: TestCluster): Promise<void> {
    const { safePoint, skippedRegions } = await this.#demand(cluster, 'garbage collection', this.#root.collect(0));
    const { holds: ends, versions } = await this.#readRecords(cluster);
    const nowMs = this.#schedulerRuntime.clock.wallMs();
    // A client ends its hold by a time of 0.
    const holds = ends.filter((untilMs) => untilMs !== 0 && Math.abs(untilMs - nowMs) > liveHoldMs).length;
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
  #tapped(inner: StoreChannels): StoreChannels['attempt'] {
    return (storeId, method, request, ...rest) => {
      const sent = request as Partial<kvrpcpb.PrewriteRequest & kvrpcpb.WriteEntryRequest>;
      const key = sent.mutations?.at(-1)?.key ?? sent.key;
      const start = sent.startVersion ?? sent.nameTs ?? sent.startTs;
      if (key !== undefined && start !== undefined) this.#overheard.push({ key, start });
      return inner.attempt(storeId, method, request, ...rest);
    };
  }
}
