import { isJoint } from '@flotilla/region';
import type { Notes } from '../checker/notes.ts';
import { isHealthy, planMoves } from '../operator/operator-plan.ts';
import type { ClusterView, PlacementStats } from '../view/cluster-view.ts';
import type { RegionView } from '../view/region-view.ts';
import { expectedScore, isolationScore, isShortOfSpace, isWorthIt, sharesDisk } from '../view/score.ts';
import { barTo, may } from '../view/store-eligibility.ts';
import type { Scheduler } from './scheduler.ts';
import { guardLoad, type LoadGuard } from './store-loads.ts';

/** A way to choose a region of a store: the regions whose move disturbs least come first. */
type Choice = (storeId: number, view: ClusterView) => Iterable<RegionView>;

const choices: readonly Choice[] = [
  (storeId, view) => view.regions.pendingOn(storeId),
  (storeId, view) => healthy(view.regions.sample(storeId, 'follows', view.random)),
  (storeId, view) => healthy(view.regions.sample(storeId, 'leads', view.random)),
];

/** Evens out how much the stores hold: the fullest one gives a replica to the emptiest that keeps the region as isolated. */
export const balanceRegion: Scheduler = {
  name: 'balance-region',
  run(view, notes) {
    if (view.operators.count('region') >= view.settings.regionScheduleLimit) {
      notes(() => `${view.operators.count('region')} moves are under way, as many as regionScheduleLimit allows`);
      return undefined;
    }
    const takers = byScore(view, 'takePeer');
    const upsetsLoad = guardLoad(view);
    for (const store of byScore(view, 'givePeer').reverse()) {
      const plan = giveFrom(store, takers, view, upsetsLoad, notes);
      if (plan !== undefined) return plan;
    }
    for (const store of view.stores.values()) {
      const bar = barTo('takePeer', store, view);
      if (bar !== undefined) notes(() => `store ${store.id} gets no replicas, as it ${bar.reason}`);
    }
    return undefined;
  },
};

/** The stores eligible for a duty, by rising region score including the influence of running operators. */
function byScore(view: ClusterView, duty: 'givePeer' | 'takePeer'): PlacementStats[] {
  const stores = [...view.stores.values()].filter((store) => may(duty, store, view));
  const ranked = stores.map((store) => ({ store, score: expectedScore('region', store, view) }));
  return ranked.sort((left, right) => left.score - right.score).map(({ store }) => store);
}

function giveFrom(
  source: PlacementStats,
  takers: readonly PlacementStats[],
  view: ClusterView,
  upsetsLoad: LoadGuard,
  notes: Notes,
) {
  const isAlone = (taker: PlacementStats) => taker.id !== source.id && taker.namespace === source.namespace;
  const targets = takers.filter((taker) => isAlone(taker) && isWorthIt('region', undefined, source, taker, view));
  if (targets.length === 0) {
    notes(
      () =>
        `store ${source.id} (${Math.round(source.regionSizeMiB)} MiB in ${source.regionCount} regions) gives no replica: its score exceeds no other by more than the tolerance (setting tolerantSizeRatio)`,
    );
    return undefined;
  }
  for (const choose of choices) {
    for (const region of choose(source.id, view)) {
      const plan = moveFrom(region, source, targets, view, upsetsLoad);
      if (plan !== undefined) return plan;
    }
  }
  notes(() => `store ${source.id} has no region that could go to an emptier store and stay as well isolated`);
  return undefined;
}

function moveFrom(
  region: RegionView,
  source: PlacementStats,
  targets: readonly PlacementStats[],
  view: ClusterView,
  upsetsLoad: LoadGuard,
) {
  if (!isBalanced(region, view)) return undefined;
  for (const target of targets) {
    if (!canReplace(source, target, region, view) || !isWorthIt('region', region, source, target, view)) continue;
    const reason = `store ${source.id} holds ${source.regionCount} regions, store ${target.id} ${target.regionCount}`;
    const motive = { source: 'balance-region', reason, kind: 'balance' } as const;
    const plan = planMoves(region, [{ from: source.id, to: target.id }], motive, view);
    // A disk that fills up is worse than an uneven load, and balance by load moves nothing back to it.
    const needsRoom = view.load !== undefined && isShortOfSpace(source, view) && !sharesDisk(source, target);
    if (plan === undefined || needsRoom || !upsetsLoad(plan)) return plan;
  }
  return undefined;
}

/** Whether a region is as it should be but for the load of its stores. */
function isBalanced(region: RegionView, view: ClusterView): boolean {
  const { id, peers } = region.region;
  if (peers.length !== view.settings.maxReplicas || region.leader === undefined || region.downPeers.length > 0)
    return false;
  if (view.operators.has(id) || isJoint(region.region)) return false;
  const namespace = view.namespaceOf(region.region);
  return peers.every(({ storeId }) => (view.stores.get(storeId)?.namespace ?? namespace) === namespace);
}

/** Whether a replica may go from one store to another without a region standing worse. */
export function canReplace(
  source: PlacementStats,
  target: PlacementStats,
  { region }: RegionView,
  view: ClusterView,
): boolean {
  if (target.namespace !== view.namespaceOf(region)) return false;
  if (region.peers.some(({ storeId }) => storeId === target.id)) return false;
  const others = region.peers.flatMap(({ storeId }) => {
    const store = storeId === source.id ? undefined : view.stores.get(storeId);
    return store === undefined ? [] : [store];
  });
  return isolationScore(target, others, view) >= isolationScore(source, others, view);
}

function* healthy(regions: Iterable<RegionView>): IterableIterator<RegionView> {
  for (const region of regions) if (isHealthy(region)) yield region;
}
