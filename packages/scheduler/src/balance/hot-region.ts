import type { Notes } from '../checker/notes.ts';
import { placesAfter } from '../operator/influence-ledger.ts';
import {
  couldLead,
  isHealthy,
  isPreferenceKept,
  type OperatorPlan,
  planMoves,
  planTransfer,
} from '../operator/operator-plan.ts';
import type { ClusterView, PlacementStats } from '../view/cluster-view.ts';
import type { RegionView } from '../view/region-view.ts';
import { may } from '../view/store-eligibility.ts';
import { canReplace } from './balance-region.ts';
import type { Scheduler } from './scheduler.ts';
import { spreadLoad } from './spread-load.ts';

/** Bytes a second from which a minute of a region counts as heavy. */
export const heavyTraffic = { read: 128 * 1024, write: 16 * 1024 } as const;

/** The kind of traffic that is balanced. */
export type TrafficKind = keyof typeof heavyTraffic;

/** Whether a store counts the hot regions that it leads, or all that it holds. */
type Share = 'led' | 'held';

/** The hot regions of one store. */
interface HotStore {
  readonly store: PlacementStats;
  readonly regions: RegionView[];
  /** Bytes a second. */
  traffic: number;
}

/** A store keeps less than this part of the source's traffic after a change that is made for the traffic alone. */
const clearlyLess = 0.9;

/** Evens out the stores' CPU time. Where that is not known, spreads the regions with most bytes, read ones and written ones in turn. */
export const balanceHotRegions: Scheduler = {
  name: 'hot-region',
  run(view, notes) {
    if (view.load !== undefined) return spreadLoad(view, view.load, notes);
    const first = view.random.integer(0, 2) === 0 ? 'read' : 'write';
    return spreadHot(first, view, notes) ?? spreadHot(first === 'read' ? 'write' : 'read', view, notes);
  },
};

/** One hot region leaves the store that has the most of them. */
export function spreadHot(kind: TrafficKind, view: ClusterView, notes: Notes): OperatorPlan | undefined {
  if (view.operators.count('hot-region') >= view.settings.hotRegionScheduleLimit) {
    notes(() => 'as many hot regions are on their way as hotRegionScheduleLimit allows');
    return undefined;
  }
  return (
    leaveBusiest(kind, 'led', view, notes) ?? (kind === 'write' ? leaveBusiest(kind, 'held', view, notes) : undefined)
  );
}

function leaveBusiest(kind: TrafficKind, share: Share, view: ClusterView, notes: Notes): OperatorPlan | undefined {
  const hot = hotStores(kind, share, view);
  const ranked = [...hot.values()].sort((a, b) => b.regions.length - a.regions.length || b.traffic - a.traffic);
  const source = ranked[0];
  if (source === undefined || source.regions.length < 2) {
    notes(() => `no store has two regions that are hot to ${kind}`);
    return undefined;
  }
  const { id } = source.store;
  const reason = `store ${id} has ${source.regions.length} regions that are hot to ${kind}`;
  const motive = { source: 'hot-region', reason, kind: 'hot-region' } as const;
  const targets = ranked.reverse();
  for (const region of [...source.regions].sort((a, b) => traffic(b, kind, view) - traffic(a, kind, view))) {
    if (!isHealthy(region) || view.operators.has(region.region.id)) continue;
    const lighter = targets.filter((target) => isRelief(source, target, traffic(region, kind, view)));
    const plan =
      (share === 'led' ? handOver(region, lighter, view, motive) : undefined) ??
      move(region, source.store, lighter, view, motive, kind);
    if (plan !== undefined) return plan;
  }
  notes(() => `${reason}, but no other could take one of them`);
  return undefined;
}

type HotMotive = { readonly source: string; readonly reason: string; readonly kind: 'hot-region' };

function handOver(region: RegionView, targets: readonly HotStore[], view: ClusterView, motive: HotMotive) {
  for (const { store } of targets) {
    const heir = region.region.peers.find(({ storeId }) => storeId === store.id);
    if (heir === undefined || !couldLead(region, heir, view) || !isPreferenceKept(region, store.id, view)) continue;
    return planTransfer(region, heir, motive);
  }
  return undefined;
}

function move(
  region: RegionView,
  source: PlacementStats,
  targets: readonly HotStore[],
  view: ClusterView,
  motive: HotMotive,
  kind: TrafficKind,
): OperatorPlan | undefined {
  for (const { store } of targets) {
    if (!may('takePeer', store, view) || !canReplace(source, store, region, view)) continue;
    const takesLeadership = kind === 'read' && region.leader?.storeId === source.id;
    if (takesLeadership && !(may('takeLeader', store, view) && isPreferenceKept(region, store.id, view))) continue;
    const leader = takesLeadership ? store.id : undefined;
    const plan = planMoves(region, [{ from: source.id, to: store.id }], motive, view, leader);
    if (plan !== undefined) return plan;
  }
  return undefined;
}

/** Whether a change from one store to another makes them more alike. */
function isRelief(source: HotStore, target: HotStore, moved: number): boolean {
  if (target.store.id === source.store.id) return false;
  const difference = source.regions.length - target.regions.length;
  return difference >= 2 || (difference >= 0 && target.traffic + 2 * moved < clearlyLess * source.traffic);
}

function hotStores(kind: TrafficKind, share: Share, view: ClusterView): ReadonlyMap<number, HotStore> {
  const hot = new Map(
    [...view.stores.values()].map((store) => [store.id, { store, regions: [], traffic: 0 } as HotStore]),
  );
  for (const regionId of view.heat.hotRegions()) {
    const region = view.regions.getById(regionId);
    if (region?.leader === undefined || !isHotTo(kind, regionId, view)) continue;
    for (const storeId of placesOf(region, share, view)) {
      const entry = hot.get(storeId);
      if (entry === undefined) continue;
      entry.regions.push(region);
      entry.traffic += traffic(region, kind, view);
    }
  }
  return hot;
}

/** The stores that a region counts for once its operator has finished. Otherwise all hot regions would move at once, and then back. */
function placesOf(region: RegionView, share: Share, view: ClusterView): Iterable<number> {
  const { holding, leading } = placesAfter(view.operators.unfinishedSteps(region.region.id), region);
  if (share === 'held') return holding;
  return leading === undefined ? [] : [leading];
}

/** Whether a hot region is read-hot or write-hot. Heavy traffic decides; failing that, any traffic; an idle region counts as both. */
function isHotTo(kind: TrafficKind, regionId: number, view: ClusterView): boolean {
  const { read, write } = view.heat.trafficOf(regionId);
  const isHeavy = { read: read >= heavyTraffic.read, write: write >= heavyTraffic.write };
  if (isHeavy.read || isHeavy.write) return isHeavy[kind];
  return (kind === 'read' ? read : write) > 0 || read + write === 0;
}

function traffic({ region }: RegionView, kind: TrafficKind, view: ClusterView): number {
  return view.heat.trafficOf(region.id)[kind];
}
