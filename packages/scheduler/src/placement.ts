import { metapb, type schedulerpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import type { Runtime } from '@flotilla/runtime';
import { wantedSizeOf } from '@flotilla/scheduler-client';
import { RegionScatterer } from './balance/scatterer.ts';
import { isForLeadersOf } from './balance/scheduler-definition.ts';
import { Coordinator } from './coordinator/coordinator.ts';
import { OperatorController, type PushedRequest } from './operator/operator-controller.ts';
import type { ScheduledOperator } from './operator/running-operator.ts';
import type { PlacementSettings } from './settings/placement-settings.ts';
import { globalNamespace, type NamespaceRange, type StoreAttributes } from './settings/store-attributes.ts';
import type { StoreView } from './store-registry.ts';
import { ClusterLoad } from './view/cluster-load.ts';
import type { ClusterView, HeatView, PlacementStats } from './view/cluster-view.ts';
import { FastestStores } from './view/fastest-stores.ts';
import { HotRegions } from './view/hot-regions.ts';
import { bytesPerMiB } from './view/region-size.ts';
import type { RegionTable } from './view/region-table.ts';
import { SlowStores } from './view/slow-stores.ts';
import { type EligibilityContext, isDown, may } from './view/store-eligibility.ts';
import { StoreLocations } from './view/store-locations.ts';

/** How long splits are remembered at least. */
const leastKeptMs = 3_600_000;
/** After a start, regions that may grow wait only this share of `splitMergeIntervalSec`: a program need not run for an hour. */
const startShare = 1 / 60;

/** Cluster stats that replace the measured ones in a replayed case or a simulation. */
export interface StatedCluster {
  store?(measured: PlacementStats): PlacementStats;
  heat?(measured: HeatView): HeatView;
  namespaceOf?(region: metapb.Region): string | undefined;
  /**
   * If true, a report is accepted even when no reported steps lead to it, because a case states only the moments that matter. Stale
   * reports are still refused.
   */
  readonly hasLeaps?: boolean;
}

/** The dependencies of placement. */
export interface PlacementOptions {
  readonly runtime: Runtime;
  readonly regions: RegionTable;
  readonly stores: () => readonly StoreView[];
  readonly settings: () => PlacementSettings;
  readonly attributesOf: (storeId: number) => StoreAttributes;
  readonly rosterRoleOf?: (store: metapb.Store) => PlacementStats['rosterRole'];
  readonly namespaces: () => readonly NamespaceRange[];
  readonly isHeld: (regionId: number) => boolean;
  readonly tryAllocateId: () => number | undefined;
  readonly push: (request: PushedRequest) => void;
  readonly onOperatorEnd?: (operator: ScheduledOperator) => void;
  readonly stated?: StatedCluster | undefined;
}

/**
 * Everything that decides where replicas and leaders go: the coordinator with its checkers and schedulers, the operators under
 * way, and the view of the cluster that they share. It keeps nothing on disk; `SchedulerCore` does.
 */
export class Placement {
  readonly coordinator: Coordinator;
  readonly operators: OperatorController;
  readonly scatterer = new RegionScatterer();
  readonly regions: RegionTable;
  readonly heat: HotRegions;
  readonly load: ClusterLoad;
  readonly pace: SlowStores;
  readonly #fastest: FastestStores;
  readonly #options: PlacementOptions;
  readonly #startedAtMs: number;
  /** When regions were split last, monotonic. */
  readonly #splitAtMs = new Map<number, number>();
  #locations: StoreLocations | undefined;
  /** The regions that were last split for their load, however long ago. They may merge as soon as they are cold, or the split does not pay. */
  readonly #splitForLoad = new Set<number>();

  constructor(options: PlacementOptions) {
    const { runtime, regions, settings, tryAllocateId, push } = options;
    this.#options = options;
    this.#startedAtMs = runtime.clock.monotonicMs();
    this.regions = regions;
    this.heat = new HotRegions(runtime.clock, () => settings().hotHits);
    this.load = new ClusterLoad(runtime.clock, settings);
    this.pace = new SlowStores(runtime.clock);
    this.#fastest = new FastestStores(runtime.clock);
    this.operators = new OperatorController({
      runtime,
      settings,
      tryAllocateId,
      onEnd: (operator) => {
        if (operator.kind === 'hot-region') this.load.noteRelief();
        options.onOperatorEnd?.(operator);
      },
      regionById: (regionId) => regions.getById(regionId),
      isStoreDown: (storeId) => {
        const store = this.#statsOf(storeId);
        return (
          store !== undefined &&
          (store.state === metapb.StoreState.Tombstone || isDown(store, { settings: settings() }))
        );
      },
      mayLead: (storeId) => {
        const store = this.#statsOf(storeId);
        return store !== undefined && may('takeLeader', store, this.#eligibilityContext());
      },
    });
    this.coordinator = new Coordinator({ runtime, view: () => this.view(), operators: this.operators, push });
  }

  /** The cluster as it is now, with other settings if some are given. Its `locationLabels` are all levels that are in force. */
  view(settings = this.#options.settings()): ClusterView {
    const { runtime, stated, isHeld } = this.#options;
    const all = this.#options.stores();
    const locations = this.#locationsOf(all, settings);
    const stores = new Map(all.map((store) => [store.store.id, this.#stats(store, locations)]));
    return {
      ...this.#eligibilityContext(),
      settings: locations.settings,
      stores,
      random: runtime.random,
      regions: this.regions,
      heat: stated?.heat?.(this.heat) ?? this.heat,
      load: settings.balanceByLoad && this.#knowsLoad(all) ? this.load : undefined,
      namespaceOf: (region) => this.#namespaceOf(region),
      isSplitRecent: (regionId) => this.#isSplitRecent(regionId, settings, all),
      wantedSizeOf: (region) => wantedSizeOf(region, all, settings.maxReplicas),
      isSplitForLoad: (regionId) => this.#splitForLoad.has(regionId),
      isHeld,
    };
  }

  /** Takes in the load and the latencies of a store's heartbeat. */
  observeStore(stats: schedulerpb.StoreStats): void {
    this.load.observe(stats.storeId, stats.load, largestOf(stats) > 0);
    this.pace.observe(stats, this.#options.settings().balanceByLoad && this.load.isLasting);
    this.#fastest.observe(stats);
  }

  /** Takes note of a split that a leader has reported. */
  followSplit(parts: readonly metapb.Region[]): void {
    const [first] = parts;
    // The region's heartbeat may have ended the operator already.
    const operator = this.operators.latest(first?.id ?? 0)?.operator;
    const step = operator?.kind === 'hot-region' ? operator.steps[0] : undefined;
    const key = step?.type === 'splitRegion' ? step.keys[0] : undefined;
    const isForLoad = key !== undefined && first !== undefined && compareKeys(key, first.endKey) === 0;
    this.noteSplit(
      parts.map(({ id }) => id),
      isForLoad,
    );
    this.load.noteSplit(parts);
  }

  /** Takes note that regions are the parts of a split, so that they do not merge again at once. */
  noteSplit(regionIds: readonly number[], isForLoad = false): void {
    const nowMs = this.#options.runtime.clock.monotonicMs();
    for (const regionId of regionIds) {
      if (isForLoad) this.#splitForLoad.add(regionId);
      else this.#splitForLoad.delete(regionId);
      // In order of time, so that what is long past can be dropped from the front.
      this.#splitAtMs.delete(regionId);
      this.#splitAtMs.set(regionId, nowMs);
    }
    // A longer interval may be set later.
    const keptMs = Math.max(leastKeptMs, this.#options.settings().splitMergeIntervalSec * 1000);
    for (const [regionId, atMs] of this.#splitAtMs) {
      if (nowMs - atMs < keptMs) break;
      this.#splitAtMs.delete(regionId);
    }
    for (const regionId of this.#splitForLoad) {
      // The new parts of a recent split may not have reported yet.
      const isGone = !this.#splitAtMs.has(regionId) && this.regions.getById(regionId) === undefined;
      if (isGone) this.#splitForLoad.delete(regionId);
    }
  }

  /** Whether the stores that are heard of all report their load. */
  #knowsLoad(stores: readonly StoreView[]): boolean {
    const heard = stores.filter(({ liveness, stats, store }) => {
      return liveness === 'up' && stats !== undefined && store.state !== metapb.StoreState.Tombstone;
    });
    return heard.length > 0 && heard.every(({ store }) => this.load.baseOf(store.id) !== undefined);
  }

  #eligibilityContext(): EligibilityContext {
    const definitions = this.coordinator.schedulers().map(({ definition }) => definition);
    const followsPace = definitions.some(({ type }) => type === 'performance-leader');
    return {
      settings: this.#options.settings(),
      operators: this.operators,
      isPaused: (storeId) => definitions.some((definition) => isForLeadersOf(definition, storeId)),
      isSlow: (storeId) => followsPace && this.pace.isSlow(storeId),
    };
  }

  #statsOf(storeId: number): PlacementStats | undefined {
    const all = this.#options.stores();
    const store = all.find((each) => each.store.id === storeId);
    return store === undefined ? undefined : this.#stats(store, this.#locationsOf(all, this.#options.settings()));
  }

  #locationsOf(stores: readonly StoreView[], settings: PlacementSettings): StoreLocations {
    const described = stores.map(({ store }) => ({ store, attributes: this.#options.attributesOf(store.id) }));
    if (this.#locations?.isCurrent(described, settings) !== true) {
      this.#locations = new StoreLocations(described, settings);
    }
    return this.#locations;
  }

  #stats(
    { store, stats, silentMs, startedMs, liveness, spaceSwingBytes = 0 }: StoreView,
    locations: StoreLocations,
  ): PlacementStats {
    const holdings = this.regions.holdingsOf(store.id);
    const attributes = this.#options.attributesOf(store.id);
    const regionSizeMiB = holdings.regionBytes / bytesPerMiB;
    const measured: PlacementStats = {
      id: store.id,
      state: store.state,
      silentSec: (silentMs ?? startedMs) / 1000,
      isDisconnected: liveness !== 'up',
      isBusy: stats?.isBusy ?? false,
      snapshots: largestOf(stats),
      pendingPeers: holdings.pendingCount,
      leaderCount: holdings.leaderCount,
      regionCount: holdings.regionCount,
      leaderSizeMiB: holdings.leaderBytes / bytesPerMiB,
      regionSizeMiB,
      capacityMiB: (stats?.capacity ?? 0) / bytesPerMiB,
      availableMiB: (stats?.available ?? 0) / bytesPerMiB,
      diskId: stats?.diskId,
      spaceSwingMiB: spaceSwingBytes / bytesPerMiB,
      // A store that does not tell what its files take is believed to take what its regions hold.
      usedMiB: (stats?.usedSize ?? 0) === 0 ? regionSizeMiB : (stats?.usedSize ?? 0) / bytesPerMiB,
      leaderWeight: attributes.leaderWeight,
      regionWeight: attributes.regionWeight,
      isFastest: this.#fastest.isFastest(store.id),
      labels: locations.labelsOf(store.id),
      namespace: attributes.namespace,
      canMerge: stats?.canMerge ?? false,
      rosterRole: this.#options.rosterRoleOf?.(store),
    };
    return this.#options.stated?.store?.(measured) ?? measured;
  }

  #namespaceOf(region: metapb.Region): string {
    const stated = this.#options.stated?.namespaceOf?.(region);
    if (stated !== undefined) return stated;
    const range = this.#options.namespaces().find(({ startKey, endKey }) => {
      if (compareKeys(region.startKey, Buffer.from(startKey, 'hex')) < 0) return false;
      return endKey === '' || compareKeys(region.startKey, Buffer.from(endKey, 'hex')) < 0;
    });
    return range?.namespace ?? globalNamespace;
  }

  #isSplitRecent(regionId: number, settings: PlacementSettings, stores: readonly StoreView[]): boolean {
    if (settings.balanceByLoad && this.#splitForLoad.has(regionId)) return false;
    const nowMs = this.#options.runtime.clock.monotonicMs();
    const sinceMs = nowMs - (this.#splitAtMs.get(regionId) ?? this.#startedAtMs);
    if (sinceMs >= settings.splitMergeIntervalSec * 1000) return false;
    if (this.#splitAtMs.has(regionId) || sinceMs < settings.splitMergeIntervalSec * 1000 * startShare) return true;
    // An empty region may have been split ahead of its data, just before the start.
    const known = this.regions.getById(regionId);
    if (known === undefined || known.approximateSize < bytesPerMiB) return true;
    return !wantedSizeOf(known.region, stores, settings.maxReplicas).mayGrow;
  }
}

function largestOf(stats: schedulerpb.StoreStats | undefined): number {
  return Math.max(stats?.sendingSnapCount ?? 0, stats?.receivingSnapCount ?? 0, stats?.applyingSnapCount ?? 0);
}
