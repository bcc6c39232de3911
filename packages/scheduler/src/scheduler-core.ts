import { metapb, schedulerpb } from '@flotilla/protocol';
import { epochOf, isEpochStale } from '@flotilla/region';
import type { Runtime, TimerHandle } from '@flotilla/runtime';
import {
  type BootstrapOutcome,
  checkSplitCount,
  checkSplitParts,
  describeOperator,
  mostReplicas,
  type OperatorRecord,
  type OperatorStep,
  type RegionReport,
  type RosterFields,
  SchedulerError,
  type StepRequest,
  splitAnswer,
  wantedSizeOf,
} from '@flotilla/scheduler-client';
import { type Observable, Subject } from 'rxjs';
import { type Ancestry, decodeAncestry, joinAncestries, noAncestry } from './ancestry.ts';
import type { SchedulerDefinition } from './balance/scheduler-definition.ts';
import { openClusterIdentity } from './cluster-identity.ts';
import { resolveSchedulerConfig, type SchedulerConfig } from './config.ts';
import { type Consideration, considerRegion } from './coordinator/explanation.ts';
import { decodeNumber, decodeStored, encodeJson, encodeNumber, layoutKeys, layoutVersionOf } from './data-layout.ts';
import { DurableWriter } from './durable-writer.ts';
import { IdAllocator } from './id-allocator.ts';
import { KeptOrders } from './operator/kept-orders.ts';
import { type OperatorPlan, planOf } from './operator/operator-plan.ts';
import { Placement, type StatedCluster } from './placement.ts';
import { RefusedLeaders } from './refused-leaders.ts';
import type { RegionChanges } from './region-changes.ts';
import { movesLeaderOnly, planOrder, type RegionOrder } from './region-order.ts';
import { RegionRegistry, type ReportOutcome } from './region-registry.ts';
import { Roster } from './roster/roster.ts';
import { SchedulingControl } from './scheduling-control.ts';
import { SerialRunner } from './serial-runner.ts';
import { configuredSettings } from './settings/configured-settings.ts';
import { PlacementStore } from './settings/placement-store.ts';
import { copyState } from './state-copy.ts';
import type { StateReader, StateStorage } from './state-storage.ts';
import { checkStore, StoreRegistry, type StoreView, updatedByHeartbeat } from './store-registry.ts';
import { type MemberPlaces, obstacleToRemoval } from './store-removal.ts';
import { TimestampOracle } from './timestamp-oracle.ts';
import type { RegionView } from './view/region-view.ts';

const { REPLACE, RUNNING } = schedulerpb.OperatorStatus;

/** How often leaving stores are looked at that may be empty. */
const buryEveryMs = 10_000;
const noKey = new Uint8Array(0);

/** Options of `SchedulerCore.open`. The core has exclusive use of the engine; the caller closes the engine after the core. */
export interface SchedulerCoreOptions {
  readonly engine: StateStorage;
  readonly runtime: Runtime;
  readonly config?: Partial<SchedulerConfig>;
  /** False: it changes regions only as it is told, and neither repairs nor balances by itself. */
  readonly looksAfterRegions?: boolean;
  /** The schedulers of a cluster in which nobody has changed them; the default ones unless given. */
  readonly schedulers?: readonly SchedulerDefinition[];
  /** Stats that are stated rather than measured, for cases and simulations. */
  readonly stated?: StatedCluster;
  /** Where the scheduler has members. */
  readonly members?: MemberPlaces | undefined;
}

/** The outcome of a region heartbeat. */
export type HeartbeatResult =
  | { readonly type: 'answered'; readonly response: schedulerpb.RegionHeartbeatResponse }
  | Extract<ReportOutcome, { type: 'refused' }>;

/** Why a region is where it is. */
export interface RegionExplanation {
  /** Its operator that is under way, else the one that ended last. */
  readonly latest: OperatorRecord | undefined;
  readonly considerations: readonly Consideration[];
}

/** The placement driver at a glance. */
export interface SchedulerStatus {
  readonly clusterId: number;
  readonly isBootstrapped: boolean;
  /** False once its storage has failed: it answers reads, but accepts nothing until it is restarted. */
  readonly isHealthy: boolean;
  readonly storeCount: number;
  readonly regionCount: number;
  /** Region heartbeats taken in, and refused, since the start. */
  readonly heartbeatsAccepted: number;
  readonly heartbeatsRefused: number;
  /** Regions whose leaders are refused again and again. */
  readonly refusedRegionCount: number;
}

/**
 * The placement driver, without networking. It tracks stores and regions, allocates unique ids and timestamps, and sends operator
 * steps to region leaders. Every change is synced to the engine before it is acknowledged.
 *
 * Every method rejects, or throws, `SchedulerError`: `notBootstrapped` where a cluster is needed, `unknown` once a write
 * has failed.
 */
export class SchedulerCore {
  /** Drawn at random when the database was new; every request carries it, so that clusters cannot be mixed up. */
  readonly clusterId: number;
  readonly ids: IdAllocator;
  readonly timestamps: TimestampOracle;
  /** Decides where replicas and leaders go. */
  readonly placement: Placement;
  /** The administrator's controls over placement. */
  readonly control: SchedulingControl;

  readonly #writer: DurableWriter;
  readonly #stores: StoreRegistry;
  readonly #regions: RegionRegistry;
  readonly #roster: Roster;
  readonly #refusedLeaders: RefusedLeaders;
  readonly #kept: PlacementStore;
  readonly #keptOrders: KeptOrders;
  /** Changes that first look and then write happen one at a time. */
  readonly #changes = new SerialRunner();
  readonly #config: SchedulerConfig;
  readonly #runtime: Runtime;
  readonly #orders = new Subject<schedulerpb.RegionHeartbeatResponse>();
  readonly #members: MemberPlaces | undefined;
  #ancestry = noAncestry;
  #burial: TimerHandle | undefined;
  #cluster: metapb.Cluster | undefined;
  #gcSafePoint = 0;
  #heartbeatsAccepted = 0;
  #heartbeatsRefused = 0;

  private constructor(
    options: SchedulerCoreOptions,
    config: SchedulerConfig,
    parts: Pick<SchedulerCore, 'clusterId' | 'ids' | 'timestamps'> & { readonly writer: DurableWriter },
  ) {
    this.clusterId = parts.clusterId;
    this.ids = parts.ids;
    this.timestamps = parts.timestamps;
    this.#writer = parts.writer;
    this.#keptOrders = new KeptOrders(parts.writer);
    this.#config = config;
    this.#members = options.members;
    this.#runtime = options.runtime;
    const { runtime, stated } = options;
    this.#kept = new PlacementStore(parts.writer, runtime.logger, configuredSettings(config), options.schedulers);
    const downAfterMs = (): number => this.#kept.settings.maxStoreDownSec * 1000;
    this.#stores = new StoreRegistry(parts.writer, runtime, config, downAfterMs);
    this.#regions = new RegionRegistry(parts.writer, runtime, stated?.hasLeaps !== true);
    this.#roster = new Roster({
      ...{ writer: parts.writer, stores: this.#stores, regions: this.#regions.table },
      maxReplicas: () => this.#requireCluster().maxPeerCount,
      setMaxReplicas: (maxPeerCount) => this.#saveCluster({ ...this.#requireCluster(), maxPeerCount }),
      schedulerVoters: () => options.members?.voterCount?.(),
      retire: (storeId) => this.#retire(storeId),
    });
    this.#refusedLeaders = new RefusedLeaders(runtime);
    this.placement = new Placement({
      ...{ runtime, stated, regions: this.#regions.table },
      stores: () => this.#stores.all(),
      settings: () => this.#kept.settings,
      attributesOf: (storeId) => this.#kept.attributesOf(storeId),
      rosterRoleOf: (store) => this.#roster.roleOf(store),
      namespaces: () => this.#kept.namespaces,
      isHeld: (regionId) => this.#isHeld(regionId),
      tryAllocateId: () => parts.ids.tryAllocate(),
      push: ({ report, request }) => this.#orders.next(this.#answer(report, request)),
      onOperatorEnd: (operator) => this.#keptOrders.release(operator),
    });
    this.control = new SchedulingControl({
      ...{ placement: this.placement, kept: this.#kept, changes: this.#changes },
      hasStore: (storeId) => this.#stores.get(storeId) !== undefined,
      putMaxReplicas: (batch, maxPeerCount) => {
        const cluster = { ...this.#requireCluster(), maxPeerCount };
        batch.put(layoutKeys.cluster, metapb.Cluster.encode(cluster));
        return cluster;
      },
      adoptCluster: (cluster) => this.#adopt(cluster),
    });
  }

  /**
   * Goes on from what the engine holds, or begins a new cluster in an empty one.
   *
   * @throws {SchedulerDataError} when the engine holds something else, another version, or damaged data.
   * @throws {SchedulerConfigError} when the configuration cannot be used.
   */
  static async open(options: SchedulerCoreOptions): Promise<SchedulerCore> {
    const { engine, runtime } = options;
    const config = resolveSchedulerConfig(options.config);
    const writer = new DurableWriter(engine, runtime.logger);
    const clusterId = await openClusterIdentity(engine, writer, runtime, layoutVersionOf(engine));
    const state = await copyState(engine);
    const ids = await IdAllocator.open(state, writer, config.idBatchSize);
    const timestamps = await TimestampOracle.open(state, writer, runtime, config.timestampWindowMs);
    const core = new SchedulerCore(options, config, { clusterId, ids, timestamps, writer });
    await core.#load(state);
    if (options.looksAfterRegions !== false) core.#lookAfterRegions();
    return core;
  }

  get isBootstrapped(): boolean {
    return this.#cluster !== undefined;
  }

  status(): SchedulerStatus {
    return {
      clusterId: this.clusterId,
      isBootstrapped: this.isBootstrapped,
      isHealthy: !this.#writer.hasFailed,
      storeCount: this.#stores.all().length,
      regionCount: this.#regions.size,
      heartbeatsAccepted: this.#heartbeatsAccepted,
      heartbeatsRefused: this.#heartbeatsRefused,
      refusedRegionCount: this.#refusedLeaders.count,
    };
  }

  /**
   * Begins the cluster with its first store and region, all in one synced write; once in its life. `region` is undefined
   * when the store's protocol cannot tell it: its first heartbeat does then.
   *
   * @throws {SchedulerError} with code `invalidArgument` when store or region cannot be a cluster's first.
   */
  bootstrap(store: metapb.Store, region: metapb.Region | undefined): Promise<BootstrapOutcome> {
    return this.#changes.run(async () => {
      if (this.isBootstrapped) return 'alreadyBootstrapped';
      checkStore(store);
      if (region !== undefined) checkFirstRegion(region, store);
      const cluster = metapb.Cluster.create({ id: this.clusterId, maxPeerCount: this.#config.maxPeerCount });
      await this.#writer.write((batch) => {
        batch.put(layoutKeys.cluster, metapb.Cluster.encode(cluster));
        batch.put(layoutKeys.store(store.id), metapb.Store.encode(store));
        if (region !== undefined) batch.put(layoutKeys.region(region.id), metapb.Region.encode(region));
      });
      this.#adopt(cluster);
      this.#stores.remember(store);
      if (region !== undefined) this.#regions.remember(region);
      this.#runtime.logger.info('the cluster is bootstrapped', { clusterId: this.clusterId, storeId: store.id });
      return 'bootstrapped';
    });
  }

  putStore(store: metapb.Store): Promise<void> {
    return this.#changes.run(async () => {
      this.#requireCluster();
      await this.#stores.put(store);
      await this.#roster.takeInStores();
    });
  }

  /** A new id; for a new store at an address where the roster expects a member, that member's id. */
  async allocateId(storeAddress = ''): Promise<number> {
    const id = await this.ids.allocate();
    return this.#roster.expectedAt(storeAddress) ?? id;
  }

  /** Makes a change to the member list of etcd's protocol, if the request has one, and returns the list. */
  async roster(fields: RosterFields): Promise<schedulerpb.RosterResponse> {
    this.#requireCluster();
    const request = schedulerpb.RosterRequest.create(fields);
    const { NoRosterChange, RemoveFromRoster } = schedulerpb.RosterChange;
    const isQuestion = request.change === NoRosterChange;
    const refusal = isQuestion ? undefined : await this.#changes.run(() => this.#roster.change(request));
    if (request.change === RemoveFromRoster) await this.buryEmptyStores();
    this.#writer.requireLeadership();
    return schedulerpb.RosterResponse.create({ ...this.#roster.describe(), ...refusal });
  }

  getStore(storeId: number): StoreView | undefined {
    this.#requireCluster();
    return this.#stores.get(storeId);
  }

  /** The records of the stores, with the versions by which clients and stores judge the cluster. */
  getStoreRecords(): metapb.Store[] {
    this.#requireCluster();
    return this.#stores.records();
  }

  getAllStores(): StoreView[] {
    this.#requireCluster();
    return this.#stores.all();
  }

  /**
   * Begins to empty a store, so that it can be taken away; one that is leaving already stays so.
   *
   * @throws {SchedulerError} with code `impossible` when the store is unknown or gone, or when too few would stay.
   */
  removeStore(storeId: number): Promise<metapb.Store> {
    return this.#changes.run(async () => this.#stores.remove(storeId, this.#requireCluster().maxPeerCount));
  }

  /**
   * Removes a store as an operator asks for it: only if each region on the store, and the scheduler, can do without it. Resolves with the store
   * as it is then, which may be gone already.
   *
   * @throws {SchedulerError} with code `impossible` and what is in the way.
   */
  async retireStore(storeId: number): Promise<metapb.Store | undefined> {
    await this.#changes.run(() => this.#retire(storeId));
    await this.buryEmptyStores();
    return this.#stores.get(storeId)?.store;
  }

  /**
   * Takes a leaving store back into service.
   *
   * @throws {SchedulerError} with code `impossible` when the store is unknown or gone.
   */
  restoreStore(storeId: number): Promise<metapb.Store> {
    return this.#changes.run(async () => {
      this.#requireCluster();
      const store = await this.#stores.restore(storeId);
      await this.#roster.takeInStores();
      return store;
    });
  }

  /**
   * Ends a leaving store for good, whatever is left on it. `buryEmptyStores` does so by itself where nothing is.
   *
   * @throws {SchedulerError} with code `impossible` when the store is unknown or in service.
   */
  buryStore(storeId: number): Promise<metapb.Store> {
    return this.#changes.run(async () => {
      this.#requireCluster();
      return this.#stores.bury(storeId);
    });
  }

  /** The leaving stores that hold no replica any more, and have none on its way. */
  emptiedStores(): metapb.Store[] {
    const leaving = this.#stores.all().filter(({ store }) => store.state === metapb.StoreState.Offline);
    const isEmpty = ({ id }: metapb.Store): boolean => {
      const { operators, stores } = this.placement.view();
      return stores.get(id)?.regionCount === 0 && operators.influenceOn(id).arriving === 0;
    };
    return leaving.map(({ store }) => store).filter(isEmpty);
  }

  /** Ends every emptied store whose node runs no member of the scheduler; returns their ids. A node stops when its store has ended. */
  buryEmptyStores(): Promise<number[]> {
    return this.#changes.run(async () => {
      const buried: number[] = [];
      for (const store of this.emptiedStores()) {
        if (this.#members?.runsAt(store.address) === true) continue;
        await this.#stores.bury(store.id);
        buried.push(store.id);
        this.#runtime.logger.info('a store has left the cluster', { storeId: store.id });
      }
      return buried;
    });
  }

  storeHeartbeat(stats: schedulerpb.StoreStats): void {
    this.#requireCluster();
    // The samples of users' keys are not kept with the stats, which everybody who may monitor can list.
    this.#stores.heartbeat({ ...stats, load: undefined });
    this.placement.observeStore(stats);
    const known = this.#stores.get(stats.storeId);
    if (known === undefined || updatedByHeartbeat(known.store, stats) === undefined) return;
    // In turn with registrations, and durable before any store acts on it. After a failure the next heartbeat tries again.
    this.#changes.run(() => this.#stores.updateRecord(stats)).catch(() => {});
  }

  getRegion(key: Uint8Array): RegionView | undefined {
    this.#requireCluster();
    return this.#regions.find(key);
  }

  /** The region just before the one that holds `key`. */
  getPreviousRegion(key: Uint8Array): RegionView | undefined {
    this.#requireCluster();
    return this.#regions.findPrevious(key);
  }

  getRegionById(regionId: number): RegionView | undefined {
    this.#requireCluster();
    return this.#regions.getById(regionId);
  }

  scanRegions(startKey: Uint8Array, endKey: Uint8Array, limit: number): RegionView[] {
    this.#requireCluster();
    return this.#regions.scan(startKey, endKey, limit);
  }

  /** Which regions have changed lately. */
  get regionChanges(): Pick<RegionChanges, 'end' | 'from'> {
    return this.#regions.changes;
  }

  /** Processes a region's heartbeat and answers with the next operator step. */
  regionHeartbeat(heartbeat: schedulerpb.RegionHeartbeatRequest): HeartbeatResult {
    this.#requireCluster();
    const outcome = this.#regions.report(heartbeat);
    if (outcome.type === 'refused') {
      this.#heartbeatsRefused += 1;
      this.#refusedLeaders.refused(heartbeat.region?.id ?? 0, heartbeat.leader, outcome.message);
      return outcome;
    }
    this.#heartbeatsAccepted += 1;
    const { report, displaced } = outcome;
    this.#refusedLeaders.accepted(report.region.id);
    const { heat, operators } = this.placement;
    heat.observe(report.region.id, report.flow);
    let request = operators.advance(report, heartbeat.refusedOrder);
    for (const regionId of displaced) operators.forgetRegion(regionId);
    if (Object.keys(request).length === 0 || operators.nextAddition(report) !== undefined) {
      this.placement.coordinator.consider(report);
      request = operators.currentRequest(report.region.id)?.request ?? {};
    }
    return { type: 'answered', response: this.#answer(report, request) };
  }

  /**
   * Ids for a region that is about to split: for each of `count` new regions one, and one for each of its peers.
   *
   * @throws {SchedulerError} with code `regionNotFound` when the region is unknown, or no longer as it was;
   * `invalidArgument` for a count outside 1 to 256.
   */
  async askSplit(region: metapb.Region, count: number): Promise<schedulerpb.AskSplitResponse> {
    this.#requireCluster();
    checkSplitCount(count);
    const known = this.#regions.getById(region.id)?.region;
    if (known === undefined || isEpochStale(epochOf(region), epochOf(known))) {
      throw new SchedulerError('regionNotFound', `region ${region.id} is unknown, or no longer as it was`);
    }
    const idsPerRegion = 1 + region.peers.length;
    const firstId = await this.ids.allocate(count * idsPerRegion);
    const ids = Array.from({ length: count }, (_, which) => {
      const newRegionId = firstId + which * idsPerRegion;
      return { newRegionId, newPeerIds: region.peers.map((_peer, position) => newRegionId + 1 + position) };
    });
    return splitAnswer(ids);
  }

  /**
   * Takes in all parts of a split at once, in key order.
   *
   * @throws {SchedulerError} with code `invalidArgument` when they are not the parts of one region, `regionNotFound` when
   * newer reports have overtaken all of them.
   */
  reportSplit(parts: readonly metapb.Region[]): void {
    this.#requireCluster();
    checkSplitParts(parts);
    this.placement.followSplit(parts);
    const { displaced, taken } = this.#regions.reportSplit(parts);
    // The split may be the first news of a merge that came just before.
    for (const regionId of displaced) this.placement.operators.forgetRegion(regionId);
    if (taken > 0) return;
    throw new SchedulerError('regionNotFound', 'the parts of the split are no longer as they were');
  }

  /** Operator steps that are pushed to leaders without waiting for a heartbeat. A push may be lost; heartbeat responses repeat it. */
  get orders(): Observable<schedulerpb.RegionHeartbeatResponse> {
    return this.#orders;
  }

  /**
   * Orders a change of a region, if it is possible as things stand: its steps are asked for with each of the region's
   * heartbeats until one shows them done.
   *
   * @throws {SchedulerError} with code `regionNotFound`, or `impossible` with what is in the way.
   */
  async orderOperator(regionId: number, order: RegionOrder): Promise<OperatorRecord> {
    const { operators } = this.placement;
    operators.expire(regionId);
    this.#planOrder(regionId, order);
    const firstId = await this.ids.allocate(2);
    const plan = this.#planOrder(regionId, order);
    const replaced = operators.runningOn(regionId);
    if (replaced !== undefined) operators.cancel(replaced.id, 'a manual operator has replaced it', REPLACE);
    const record = this.#begin(plan, firstId);
    const operator = operators.runningOn(regionId);
    if (operator !== undefined) await this.#keptOrders.keep(operator, this.#runtime.clock.wallMs());
    return record;
  }

  /**
   * Spreads a region over the stores, away from those that got much by this before; returns its operator, undefined when it may
   * stay where it is.
   *
   * @throws {SchedulerError} with code `regionNotFound`, or `impossible` with what is in the way.
   */
  async scatterRegion(regionId: number): Promise<OperatorRecord | undefined> {
    this.#requireRegion(regionId);
    const firstId = await this.ids.allocate(1 + this.control.settings.maxReplicas);
    const region = this.#requireRegion(regionId);
    if (this.placement.operators.has(regionId)) {
      throw new SchedulerError('impossible', `region ${regionId} has an operator under way`);
    }
    const plan = this.placement.scatterer.scatter(region, this.placement.view());
    return plan === undefined ? undefined : this.#begin(plan, firstId);
  }

  /**
   * Appends steps to what is ordered for a region, unchecked; they are asked for one after the other.
   *
   * @throws {SchedulerError} with code `regionNotFound`.
   */
  async addOperator(regionId: number, ...steps: readonly OperatorStep[]): Promise<'accepted' | 'full'> {
    this.#requireRegion(regionId);
    const id = await this.ids.allocate();
    return this.placement.operators.append(this.#requireRegion(regionId), id, steps);
  }

  /** Cancels a region's unfinished operators and returns their number. */
  cancelOperators(regionId: number): number {
    this.#requireRegion(regionId);
    return this.placement.operators.cancelAll(regionId);
  }

  /** Cancels a running operator without undoing its finished steps. @returns its record, or `undefined` for an unknown operator. */
  cancelOperator(operatorId: number): OperatorRecord | undefined {
    this.#requireCluster();
    const { operators } = this.placement;
    operators.cancel(operatorId);
    return operators.byId(operatorId);
  }

  /** An operator that has not ended, or one of the 1,024 that ended last. */
  getOperatorById(operatorId: number): OperatorRecord | undefined {
    this.#requireCluster();
    return this.#inTime(() => this.placement.operators.byId(operatorId));
  }

  /** Operators that have not ended, then the 1,024 that ended last, the latest first. */
  listOperators(): OperatorRecord[] {
    this.#requireCluster();
    const { operators } = this.placement;
    for (const { operator } of operators.unended()) this.#inTime(() => operators.latest(operator.regionId));
    return [...operators.unended(), ...operators.recentlyEnded()];
  }

  /** The region's operator that is under way, else the one that ended last. */
  getOperator(regionId: number): OperatorRecord | undefined {
    this.#requireRegion(regionId);
    return this.#inTime(() => this.placement.operators.latest(regionId));
  }

  /**
   * Explains a region's placement: its last operators, and how the checkers and balance schedulers judge it now.
   *
   * @throws {SchedulerError} with code `regionNotFound`.
   */
  explainRegion(regionId: number): RegionExplanation {
    const region = this.#requireRegion(regionId);
    return { latest: this.getOperator(regionId), considerations: considerRegion(region, this.placement.view()) };
  }

  getClusterConfig(): metapb.Cluster {
    return this.#requireCluster();
  }

  /** @throws {SchedulerError} with code `invalidArgument` when the id is another cluster's or the peer count is not 1 to 15. */
  putClusterConfig(cluster: metapb.Cluster): Promise<void> {
    return this.#changes.run(async () => {
      this.#requireCluster();
      if (cluster.id !== this.clusterId) {
        throw new SchedulerError('invalidArgument', `cluster.id is ${cluster.id}; this cluster is ${this.clusterId}`);
      }
      if (cluster.maxPeerCount < 1 || cluster.maxPeerCount > mostReplicas) {
        throw new SchedulerError(
          'invalidArgument',
          `cluster.max_peer_count is ${cluster.maxPeerCount}; it must be 1 to ${mostReplicas}`,
        );
      }
      await this.#saveCluster(cluster);
    });
  }

  /** Versions before this may be collected; 0 until it was first set. */
  getGcSafePoint(): number {
    this.#requireCluster();
    this.#writer.requireLeadership();
    return this.#gcSafePoint;
  }

  /** Raises the safe point; a lower one changes nothing. Returns the one that holds. */
  updateGcSafePoint(safePoint: number): Promise<number> {
    return this.#changes.run(async () => {
      this.#requireCluster();
      if (safePoint > this.#gcSafePoint) {
        await this.#writer.write((batch) => batch.put(layoutKeys.gcSafePoint, encodeNumber(safePoint)));
        this.#gcSafePoint = safePoint;
        return safePoint;
      }
      return this.getGcSafePoint();
    });
  }

  get ancestry(): Ancestry {
    return this.#ancestry;
  }

  /** Takes the place of former clusters, none of whose timestamps was later than `timestampMs`. */
  inherit(timestampMs: number, more: Ancestry): Promise<void> {
    return this.#changes.run(async () => {
      await this.timestamps.raise(timestampMs);
      const ancestry = joinAncestries(this.#ancestry, more);
      await this.#writer.write((batch) => batch.put(layoutKeys.ancestry, encodeJson(ancestry)));
      this.#ancestry = ancestry;
    });
  }

  /** Resolves once everything taken in so far is on disk. The engine may be closed then. */
  async close(): Promise<void> {
    this.placement.coordinator.stop();
    this.#burial?.cancel();
    this.#orders.complete();
    await Promise.all([
      this.#changes.run(() => this.#regions.flush()),
      this.#keptOrders.flush(),
      this.timestamps.release(),
    ]);
  }

  async #load(engine: StateReader): Promise<void> {
    const [cluster, safePoint] = await Promise.all([
      engine.get(layoutKeys.cluster),
      engine.get(layoutKeys.gcSafePoint),
    ]);
    if (safePoint !== undefined) this.#gcSafePoint = decodeNumber(safePoint, 'the GC safe point');
    this.#ancestry = decodeAncestry(await engine.get(layoutKeys.ancestry));
    await this.#kept.load(engine);
    if (cluster !== undefined) this.#adopt(decodeStored(metapb.Cluster, cluster, 'the cluster'));
    for (const { isPaused, ...definition } of this.#kept.schedulers) {
      this.placement.coordinator.add(definition, isPaused);
    }
    await this.#stores.load(engine);
    await this.#roster.load(engine);
    await this.#regions.load(engine);
    const ordered = await this.#keptOrders.load(engine, this.#runtime.clock.wallMs());
    for (const operator of ordered) this.placement.operators.resume(operator);
  }

  /** Marks a store as leaving, if the cluster can do without it. Runs within a change. */
  async #retire(storeId: number): Promise<void> {
    this.#requireCluster();
    if (this.#stores.get(storeId)?.store.state === metapb.StoreState.Tombstone) return;
    await this.#stores.remove(storeId, this.#roster.storesNeededBeside(storeId), (store) =>
      obstacleToRemoval(store, {
        stores: this.#stores.all(),
        regions: this.#regions.scan(noKey, noKey, Number.MAX_SAFE_INTEGER).map(({ region }) => region),
        members: this.#members,
        isLearnerStore: (other) => this.#roster.roleOf(other) === 'learner',
        lostAfterMs: this.#config.storeDisconnectedAfterMs,
      }),
    );
    await this.#roster.followVoters();
    this.placement.operators.cancelArrivals(storeId, `store ${storeId} is leaving`);
  }

  async #saveCluster(cluster: metapb.Cluster): Promise<void> {
    await this.#writer.write((batch) => batch.put(layoutKeys.cluster, metapb.Cluster.encode(cluster)));
    this.#adopt(cluster);
  }

  #adopt(cluster: metapb.Cluster): void {
    this.#cluster = cluster;
    this.#kept.followCluster(cluster);
  }

  #lookAfterRegions(): void {
    this.placement.coordinator.start();
    this.#burial = this.#runtime.timers.every(buryEveryMs, () => {
      // The writer has told of a failure, and refuses everything from then on.
      this.buryEmptyStores().catch(() => {});
      // A removal that is refused now is tried again.
      for (const storeId of this.#roster.abandonedStores()) this.retireStore(storeId).catch(() => {});
    });
  }

  #requireCluster(): metapb.Cluster {
    if (this.#cluster === undefined) throw new SchedulerError('notBootstrapped', 'the cluster is not bootstrapped');
    return this.#cluster;
  }

  #requireRegion(regionId: number): RegionView {
    this.#requireCluster();
    const view = this.#regions.getById(regionId);
    if (view === undefined) throw new SchedulerError('regionNotFound', `region ${regionId} is unknown`);
    return view;
  }

  #answer({ region, leader }: RegionReport, step: StepRequest): schedulerpb.RegionHeartbeatResponse {
    return schedulerpb.RegionHeartbeatResponse.create({
      header: { clusterId: this.clusterId, error: undefined },
      regionId: region.id,
      regionEpoch: region.regionEpoch,
      targetPeer: leader,
      mayGrow: wantedSizeOf(region, this.#stores.all(), this.#kept.settings.maxReplicas).mayGrow || undefined,
      ...step,
    });
  }

  #planOrder(regionId: number, order: RegionOrder): OperatorPlan {
    const view = this.#requireRegion(regionId);
    const running = this.placement.operators.latest(regionId);
    if (running?.status === RUNNING && running.operator.kind === 'admin') {
      const what = describeOperator(running.operator);
      throw new SchedulerError(
        'impossible',
        `region ${regionId} has operator ${running.operator.id} under way (${what}); wait for it, or cancel it`,
      );
    }
    const begun = this.placement.operators.nextAddedPeer(view);
    const steps = planOrder(order, view, (storeId) => this.#stores.get(storeId), begun);
    const moved = movesLeaderOnly(order) ? 'leader' : 'region';
    return planOf(view, steps, [moved], {
      source: 'order',
      reason: 'requested manually',
      kind: 'admin',
      priority: 'high',
    });
  }

  /** Looks up an operator for display. An order past its deadline shows as ended even if no report has come. */
  #inTime(find: () => OperatorRecord | undefined): OperatorRecord | undefined {
    const record = find();
    if (record?.status !== RUNNING || record.operator.kind !== 'admin') return record;
    this.placement.operators.expire(record.operator.regionId);
    return find();
  }

  /** Starts a manually requested plan, which may use the ids from `firstId` on. */
  #begin(plan: OperatorPlan, firstId: number): OperatorRecord {
    let nextId = firstId;
    const refusal = this.placement.coordinator.submit(plan, () => nextId++);
    if (refusal !== undefined) throw new SchedulerError('impossible', refusal);
    return this.placement.operators.latest(plan.regionId) as OperatorRecord;
  }

  /** Whether a manual order that concerns the region's replicas ended recently. The scheduler does not undo such an order at once. */
  #isHeld(regionId: number): boolean {
    const latest = this.placement.operators.latest(regionId);
    if (latest?.operator.kind !== 'admin' || latest.endedAtMs === undefined) return false;
    if (latest.operator.steps.every(({ type }) => type === 'splitRegion' || type === 'transferLeader')) return false;
    return this.#runtime.clock.monotonicMs() - latest.endedAtMs < this.#config.adminHoldMs;
  }
}

function checkFirstRegion(region: metapb.Region, store: metapb.Store): void {
  const peer = region.peers[0];
  const isWhole = region.startKey.length === 0 && region.endKey.length === 0;
  if (region.id < 1 || region.regionEpoch === undefined || !isWhole) {
    throw new SchedulerError('invalidArgument', 'region: the first one has an id, an epoch and the whole key space');
  }
  if (region.peers.length !== 1 || peer === undefined || peer.id < 1 || peer.storeId !== store.id) {
    throw new SchedulerError('invalidArgument', 'region.peers: the first region has one peer, on the first store');
  }
}
