import { metapb } from '@flotilla/protocol';
import type { OperatorStep } from '@flotilla/scheduler-client';
import { placesAfter } from '../operator/influence-ledger.ts';
import type { OperatorPlan } from '../operator/operator-plan.ts';
import { idleCores } from '../view/cluster-load.ts';
import type { ClusterView, LoadView, PlacementStats } from '../view/cluster-view.ts';
import type { RegionView } from '../view/region-view.ts';

/** A store's limit, as a multiple of its even share of what the stores use beyond idling. */
const limitShare = 1.27;
/**
 * Regions begin to move when a store is this far above its limit, and go on until all are that far below. The gap is wider than the noise
 * of the measurement, which would otherwise start them again.
 */
const startShare = 1.08;
const stopShare = 0.95;
/** Balance by size and by count fills a store up to this share of its limit only, so that balance by load has nothing to undo. */
const roomyShare = 0.85;
/** No store weighs less, whatever it is set to. */
const leastWeight = 1e-6;

/** A store with the load that it has once the running operators have finished. */
export interface LoadedStore {
  readonly store: PlacementStats;
  readonly cores: number;
  /** Its part of the load of its namespace, by the stores' weights. */
  readonly evenCores: number;
  /** The load that it should not exceed. */
  readonly limitCores: number;
  /** Whether it is clearly busier than the others, and so is relieved. */
  readonly isTooBusy: boolean;
  /** Whether it is so far above its limit that regions begin to move for it. Nothing less is worth a split. */
  readonly isFarAbove: boolean;
  /** Its replicas with a noticeable load, the heaviest first. */
  readonly replicas: readonly LoadedReplica[];
}

/** A replica with its load. */
export interface LoadedReplica {
  readonly region: RegionView;
  readonly isLeader: boolean;
  readonly cores: number;
}

/** The stores in service that have reported their load, by id. */
export function loadedStores(view: ClusterView, load: LoadView): ReadonlyMap<number, LoadedStore> {
  const sums = new Map<number, { store: PlacementStats; cores: number; replicas: LoadedReplica[] }>();
  for (const store of view.stores.values()) {
    const cores = load.baseOf(store.id);
    if (cores === undefined || store.state !== metapb.StoreState.Up || store.isDisconnected) continue;
    sums.set(store.id, { store, cores, replicas: [] });
  }
  for (const regionId of load.regionIds()) {
    const region = view.regions.getById(regionId);
    if (region === undefined) continue;
    for (const [storeId, replica] of replicasAfter(view.operators.unfinishedSteps(regionId), region, load)) {
      const sum = sums.get(storeId);
      if (sum === undefined) continue;
      sum.cores += replica.cores;
      sum.replicas.push(replica);
    }
  }
  const namespaces = new Map<string, { cores: number; weight: number }>();
  for (const { cores, store } of sums.values()) {
    const sum = namespaces.get(store.namespace) ?? { cores: 0, weight: 0 };
    namespaces.set(store.namespace, { cores: sum.cores + cores, weight: sum.weight + weightOf(store) });
  }
  const { busyCores } = view.settings;
  const loaded = new Map<number, LoadedStore>();
  for (const { cores, replicas, store } of sums.values()) {
    const all = namespaces.get(store.namespace) ?? { cores, weight: weightOf(store) };
    const evenCores = (all.cores * weightOf(store)) / all.weight;
    const fairCores = evenCores + (limitShare - 1) * Math.max(0, evenCores - idleCores);
    const limitCores = Math.max(busyCores, fairCores);
    const isTooBusy = cores > Math.max(busyCores, (load.isInMotion ? stopShare : startShare) * fairCores);
    const isFarAbove = cores > Math.max(busyCores, startShare * fairCores);
    replicas.sort((left, right) => right.cores - left.cores);
    loaded.set(store.id, { store, cores, evenCores, limitCores, isTooBusy, isFarAbove, replicas });
  }
  return loaded;
}

/** Tells whether a plan that is made for sizes or counts has to wait, because it would upset the balance of load. */
export type LoadGuard = (plan: OperatorPlan) => boolean;

/**
 * A guard for one run of a scheduler. Regions that keep a cluster busy are left to `hot-region`, and so are those
 * that are hot by their bytes where the load is unknown.
 */
export function guardLoad(view: ClusterView): LoadGuard {
  const { load } = view;
  if (load === undefined) return ({ regionId }) => view.heat.isHot(regionId);
  let stores: ReadonlyMap<number, LoadedStore> | undefined;
  return ({ regionId, steps }) => {
    const region = view.regions.getById(regionId);
    if (region === undefined) return false;
    // While regions move for their load, the counts of the stores are not final.
    if (load.isInMotion || (load.isLastingOrPaused && load.isWarm(regionId))) return true;
    const before = replicasAfter([], region, load);
    for (const [storeId, { cores }] of replicasAfter(steps, region, load)) {
      const added = cores - (before.get(storeId)?.cores ?? 0);
      if (added <= 0) continue;
      stores ??= loadedStores(view, load);
      const target = stores.get(storeId);
      if (target !== undefined && target.cores + added > roomyShare * target.limitCores) return true;
    }
    return false;
  };
}

function replicasAfter(steps: readonly OperatorStep[], region: RegionView, load: LoadView): Map<number, LoadedReplica> {
  const { holding, leading } = placesAfter(steps, region);
  const replicas = new Map<number, LoadedReplica>();
  for (const storeId of holding) {
    const isLeader = storeId === leading;
    replicas.set(storeId, { region, isLeader, cores: load.coresOf(region.region.id, storeId, isLeader) });
  }
  return replicas;
}

function weightOf({ leaderWeight, regionWeight }: PlacementStats): number {
  return Math.max(leastWeight, (leaderWeight + regionWeight) / 2);
}
