import { metapb, schedulerpb } from '@flotilla/protocol';
import { epochOf, isEpochStale } from '@flotilla/region';
import type { Runtime } from '@flotilla/runtime';
import {
  type BootstrapOutcome,
  checkSplitCount,
  checkSplitParts,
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
import type { StoreFinder } from './address-claims.ts';
import type { Ancestry } from './ancestry.ts';
import type { SchedulerDefinition } from './balance/scheduler-definition.ts';
import { openClusterIdentity } from './cluster-identity.ts';
import { ClusterRecords } from './cluster-records.ts';
import { resolveSchedulerConfig, type SchedulerConfig } from './config.ts';
import { layoutKeys, layoutVersionOf } from './data-layout.ts';
import { DurableWriter } from './durable-writer.ts';
import { IdAllocator } from './id-allocator.ts';
import { ManualOperators, type RegionExplanation } from './manual-operators.ts';
import { KeptOrders } from './operator/kept-orders.ts';
import { Placement, type StatedCluster } from './placement.ts';
import { RefusedLeaders } from './refused-leaders.ts';
import type { RegionChanges } from './region-changes.ts';
import type { RegionOrder } from './region-order.ts';
import { RegionRegistry, type ReportOutcome } from './region-registry.ts';
import { Roster } from './roster/roster.ts';
import { decodeMarks, encodeMarks } from './scheduler-marks.ts';
import { SchedulingControl } from './scheduling-control.ts';
import { SerialRunner } from './serial-runner.ts';
import { configuredSettings } from './settings/configured-settings.ts';
import { PlacementStore } from './settings/placement-store.ts';
import { copyState } from './state-copy.ts';
import type { StateReader, StateStorage } from './state-storage.ts';
import { StoreLifecycle } from './store-lifecycle.ts';
import { checkStore, StoreRegistry, type StoreView } from './store-registry.ts';
import type { MemberPlaces } from './store-removal.ts';
import { TimestampOracle } from './timestamp-oracle.ts';
import type { RegionView } from './view/region-view.ts';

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
  /** The `marks` that the store in this process has kept. A database that is older goes on behind them. */
  readonly recordedMarks?: Uint8Array | undefined;
  /** Asks an address which store serves there. Without it, a store gets the address of another only after that one's silence. */
  readonly findStoreAt?: StoreFinder | undefined;
  /** Where the scheduler has members. */
  readonly members?: MemberPlaces | undefined;
}

/** The outcome of a region heartbeat. */
export type HeartbeatResult =
  | { readonly type: 'answered'; readonly response: schedulerpb.RegionHeartbeatResponse }
  | Extract<ReportOutcome, { type: 'refused' }>;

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

  readonly #records: ClusterRecords;
  readonly #lifecycle: StoreLifecycle;
  readonly #operators: ManualOperators;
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
  readonly #findStoreAt: StoreFinder | undefined;
  readonly #orders = new Subject<schedulerpb.RegionHeartbeatResponse>();
  #marks: { readonly reserved: object; readonly idMark: number; readonly bytes: Uint8Array } | undefined;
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
    this.#runtime = options.runtime;
    this.#findStoreAt = options.findStoreAt;
    const { runtime, stated } = options;
    this.#kept = new PlacementStore(parts.writer, runtime.logger, configuredSettings(config), options.schedulers);
    this.#records = new ClusterRecords({
      ...parts,
      changes: this.#changes,
      onAdopted: (cluster) => this.#kept.followCluster(cluster),
    });
    const downAfterMs = (): number => this.#kept.settings.maxStoreDownSec * 1000;
    this.#stores = new StoreRegistry(parts.writer, runtime, config, downAfterMs);
    this.#regions = new RegionRegistry(parts.writer, runtime, stated?.hasLeaps !== true);
    this.#roster = new Roster({
      ...{ writer: parts.writer, stores: this.#stores, regions: this.#regions.table },
      maxReplicas: () => this.#records.require().maxPeerCount,
      setMaxReplicas: (maxPeerCount) => this.#records.save({ ...this.#records.require(), maxPeerCount }),
      schedulerVoters: () => options.members?.voterCount?.(),
      retire: (storeId) => this.#lifecycle.retireWithinChange(storeId),
    });
    this.#refusedLeaders = new RefusedLeaders(runtime);
    this.placement = new Placement({
      ...{ runtime, stated, regions: this.#regions.table },
      stores: () => this.#stores.all(),
      settings: () => this.#kept.settings,
      attributesOf: (storeId) => this.#kept.attributesOf(storeId),
      rosterRoleOf: (store) => this.#roster.roleOf(store),
      namespaces: () => this.#kept.namespaces,
      isHeld: (regionId) => this.#operators.isHeld(regionId),
      tryAllocateId: () => parts.ids.tryAllocate(),
      push: ({ report, request }) => this.#orders.next(this.#answer(report, request)),
      onOperatorEnd: (operator) => this.#keptOrders.release(operator),
    });
    this.control = new SchedulingControl({
      ...{ placement: this.placement, kept: this.#kept, changes: this.#changes },
      hasStore: (storeId) => this.#stores.get(storeId) !== undefined,
      putMaxReplicas: (batch, maxPeerCount) => {
        const cluster = { ...this.#records.require(), maxPeerCount };
        batch.put(layoutKeys.cluster, metapb.Cluster.encode(cluster));
        return cluster;
      },
      adoptCluster: (cluster) => this.#records.adopt(cluster),
    });
    const shared = { placement: this.placement, records: this.#records, regions: this.#regions, stores: this.#stores };
    this.#lifecycle = new StoreLifecycle({
      ...shared,
      ...{ runtime, roster: this.#roster, changes: this.#changes, members: options.members },
      lostAfterMs: config.storeDisconnectedAfterMs,
    });
    this.#operators = new ManualOperators({
      ...shared,
      ...{ ids: parts.ids, keptOrders: this.#keptOrders, clock: runtime.clock, holdMs: config.adminHoldMs },
      maxReplicas: () => this.control.settings.maxReplicas,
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
    if (options.recordedMarks !== undefined) await core.#catchUpWith(options.recordedMarks);
    await core.#load(state);
    if (options.looksAfterRegions !== false) {
      core.placement.coordinator.start();
      core.#lifecycle.start();
    }
    return core;
  }

  get isBootstrapped(): boolean {
    return this.#records.isBootstrapped;
  }

  /** For the store in this process to keep; see `scheduler-marks.ts`. It is the same array until the marks change. */
  get marks(): Uint8Array {
    const { reserved } = this.timestamps;
    const idMark = this.ids.mark;
    if (this.#marks?.reserved === reserved && this.#marks.idMark === idMark) return this.#marks.bytes;
    const times = { reservationStartMs: reserved.startMs, timestampMarkMs: reserved.mark };
    this.#marks = { reserved, idMark, bytes: encodeMarks({ clusterId: this.clusterId, idMark, ...times }) };
    return this.#marks.bytes;
  }

  /** Why its storage has failed, if it has. */
  get failure(): unknown {
    return this.#writer.failure;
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
      this.#records.adopt(cluster);
      this.#stores.remember(store);
      if (region !== undefined) this.#regions.remember(region);
      this.#runtime.logger.info('the cluster is bootstrapped', { clusterId: this.clusterId, storeId: store.id });
      return 'bootstrapped';
    });
  }

  /** Registers a store. @throws {SchedulerError} as `StoreRegistry.put` does. */
  async putStore(store: metapb.Store): Promise<void> {
    // Outside the changes, which must not wait for the network.
    const isContested = this.#stores.holdersOfAddress(store).length > 0;
    const foundId = isContested ? await this.#findStoreAt?.(store.address) : undefined;
    return this.#changes.run(async () => {
      this.#records.require();
      await this.#stores.put(store, foundId);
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
    this.#records.require();
    const request = schedulerpb.RosterRequest.create(fields);
    const { NoRosterChange, RemoveFromRoster } = schedulerpb.RosterChange;
    const isQuestion = request.change === NoRosterChange;
    const refusal = isQuestion ? undefined : await this.#changes.run(() => this.#roster.change(request));
    if (request.change === RemoveFromRoster) await this.#lifecycle.buryEmptyStores();
    this.#writer.requireLeadership();
    return schedulerpb.RosterResponse.create({ ...this.#roster.describe(), ...refusal });
  }

  getStore(storeId: number): StoreView | undefined {
    this.#records.require();
    return this.#stores.get(storeId);
  }

  /** The records of the stores, with the versions by which clients and stores judge the cluster. */
  getStoreRecords(): metapb.Store[] {
    this.#records.require();
    return this.#stores.records();
  }

  getAllStores(): StoreView[] {
    this.#records.require();
    return this.#stores.all();
  }

  storeHeartbeat(stats: schedulerpb.StoreStats): void {
    this.#records.require();
    // The samples of users' keys are not kept with the stats, which everybody who may monitor can list.
    this.#stores.heartbeat({ ...stats, load: undefined });
    this.placement.observeStore(stats);
    if (this.#stores.updatedByHeartbeat(stats) === undefined) return;
    // In turn with registrations, and durable before any store acts on it. After a failure the next heartbeat tries again.
    this.#changes.run(() => this.#stores.updateRecord(stats)).catch(() => {});
  }

  getRegion(key: Uint8Array): RegionView | undefined {
    this.#records.require();
    return this.#regions.find(key);
  }

  /** The region just before the one that holds `key`. */
  getPreviousRegion(key: Uint8Array): RegionView | undefined {
    this.#records.require();
    return this.#regions.findPrevious(key);
  }

  getRegionById(regionId: number): RegionView | undefined {
    this.#records.require();
    return this.#regions.getById(regionId);
  }

  scanRegions(startKey: Uint8Array, endKey: Uint8Array, limit: number): RegionView[] {
    this.#records.require();
    return this.#regions.scan(startKey, endKey, limit);
  }

  /** Which regions have changed lately. */
  get regionChanges(): Pick<RegionChanges, 'end' | 'from'> {
    return this.#regions.changes;
  }

  /** Processes a region's heartbeat and answers with the next operator step. */
  regionHeartbeat(heartbeat: schedulerpb.RegionHeartbeatRequest): HeartbeatResult {
    this.#records.require();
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
    this.#records.require();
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
    this.#records.require();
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

  /** Resolves once everything taken in so far is on disk. The engine may be closed then. */
  async close(): Promise<void> {
    this.placement.coordinator.stop();
    this.#lifecycle.stop();
    this.#orders.complete();
    await Promise.all([
      this.#changes.run(() => this.#regions.flush()),
      this.#keptOrders.flush(),
      this.timestamps.release(),
    ]);
  }

  // The following calls are answered and described in `store-lifecycle.ts`.

  removeStore(storeId: number): Promise<metapb.Store> {
    return this.#lifecycle.removeStore(storeId);
  }

  retireStore(storeId: number): Promise<metapb.Store | undefined> {
    return this.#lifecycle.retireStore(storeId);
  }

  restoreStore(storeId: number): Promise<metapb.Store> {
    return this.#lifecycle.restoreStore(storeId);
  }

  buryStore(storeId: number): Promise<metapb.Store> {
    return this.#lifecycle.buryStore(storeId);
  }

  emptiedStores(): metapb.Store[] {
    return this.#lifecycle.emptiedStores();
  }

  buryEmptyStores(): Promise<number[]> {
    return this.#lifecycle.buryEmptyStores();
  }

  // The following calls are answered and described in `manual-operators.ts`.

  orderOperator(regionId: number, order: RegionOrder): Promise<OperatorRecord> {
    return this.#operators.orderOperator(regionId, order);
  }

  scatterRegion(regionId: number): Promise<OperatorRecord | undefined> {
    return this.#operators.scatterRegion(regionId);
  }

  addOperator(regionId: number, ...steps: readonly OperatorStep[]): Promise<'accepted' | 'full'> {
    return this.#operators.addOperator(regionId, ...steps);
  }

  cancelOperators(regionId: number): number {
    return this.#operators.cancelOperators(regionId);
  }

  cancelOperator(operatorId: number): OperatorRecord | undefined {
    return this.#operators.cancelOperator(operatorId);
  }

  getOperatorById(operatorId: number): OperatorRecord | undefined {
    return this.#operators.getOperatorById(operatorId);
  }

  listOperators(): OperatorRecord[] {
    return this.#operators.listOperators();
  }

  getOperator(regionId: number): OperatorRecord | undefined {
    return this.#operators.getOperator(regionId);
  }

  explainRegion(regionId: number): RegionExplanation {
    return this.#operators.explainRegion(regionId);
  }

  // The following calls are answered and described in `cluster-records.ts`.

  putClusterConfig(cluster: metapb.Cluster): Promise<void> {
    return this.#records.putClusterConfig(cluster);
  }

  getGcSafePoint(): number {
    return this.#records.getGcSafePoint();
  }

  updateGcSafePoint(safePoint: number): Promise<number> {
    return this.#records.updateGcSafePoint(safePoint);
  }

  inherit(timestampMs: number, more: Ancestry): Promise<void> {
    return this.#records.inherit(timestampMs, more);
  }

  getClusterConfig(): metapb.Cluster {
    return this.#records.require();
  }

  get ancestry(): Ancestry {
    return this.#records.ancestry;
  }

  async #catchUpWith(recorded: Uint8Array): Promise<void> {
    const { clusterId, idMark, reservationStartMs, timestampMarkMs } = decodeMarks(recorded);
    const isOlder = this.timestamps.reserved.startMs < reservationStartMs || this.ids.mark < idMark;
    if (clusterId !== this.clusterId || !isOlder) return;
    this.#runtime.logger.warn("the scheduler's database is older than the store's data, and goes on behind them");
    await this.ids.raise(idMark);
    await this.timestamps.raise(timestampMarkMs);
  }

  async #load(engine: StateReader): Promise<void> {
    await this.#kept.load(engine);
    await this.#records.load(engine);
    for (const { isPaused, ...definition } of this.#kept.schedulers) {
      this.placement.coordinator.add(definition, isPaused);
    }
    await this.#stores.load(engine);
    await this.#roster.load(engine);
    await this.#regions.load(engine);
    const ordered = await this.#keptOrders.load(engine, this.#runtime.clock.wallMs());
    for (const operator of ordered) this.placement.operators.resume(operator);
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
