import type { Notes } from '../checker/notes.ts';
import { isFitFollower, isHealthy, type OperatorPlan, planTransfer } from '../operator/operator-plan.ts';
import type { ClusterView, PlacementStats } from '../view/cluster-view.ts';
import type { RegionView } from '../view/region-view.ts';
import { expectedScore, isWorthIt } from '../view/score.ts';
import { barTo, may } from '../view/store-eligibility.ts';
import { MachineGroups } from './machine-groups.ts';
import type { Scheduler } from './scheduler.ts';
import { guardLoad } from './store-loads.ts';

/** The transfer of a region's lead between two stores, unless that would upset the load or the spread of a machine's groups. */
type Planner = (region: RegionView, from: PlacementStats, to: PlacementStats) => OperatorPlan | undefined;

/** A store and its score, including the influence of running operators. */
interface Ranked {
  readonly store: PlacementStats;
  readonly score: number;
}

/**
 * Evens out how many regions the stores lead. The fullest store is asked first whether it can give, then the emptiest whether it
 * can take, then the next of each, until one change is found. The groups of each machine are evened out last.
 */
export const balanceLeader: Scheduler = {
  name: 'balance-leader',
  run(view, notes) {
    if (view.operators.count('leader') >= view.settings.leaderScheduleLimit) {
      notes(
        () =>
          `${view.operators.count('leader')} changes of leader are under way, as many as leaderScheduleLimit allows`,
      );
      return undefined;
    }
    const ranked = [...view.stores.values()].map((store) => ({ store, score: expectedScore('leader', store, view) }));
    const givers = ranked.filter(({ store }) => may('giveLeader', store, view)).sort((a, b) => b.score - a.score);
    const takers = ranked.filter(({ store }) => may('takeLeader', store, view)).sort((a, b) => a.score - b.score);
    tellOfBarred(ranked, view, notes);
    const upsetsLoad = guardLoad(view);
    const machines = new MachineGroups(view);
    const planner: Planner = (region, from, to) => {
      const transfer = machines.isUndone(region, from, to) ? undefined : plan(region, from, to);
      return transfer === undefined || upsetsLoad(transfer) ? undefined : transfer;
    };
    for (let rank = 0; rank < Math.max(givers.length, takers.length); rank += 1) {
      const [giver, taker] = [givers[rank], takers[rank]];
      const plan =
        (giver === undefined ? undefined : giveFrom(giver, takers, view, planner, notes)) ??
        (taker === undefined ? undefined : takeInto(taker, givers, view, planner, notes));
      if (plan !== undefined) return plan;
    }
    return machines.transfers().find(({ group, plan }) => isMovable(group, view) && !upsetsLoad(plan))?.plan;
  },
};

function giveFrom(
  { store, score }: Ranked,
  takers: readonly Ranked[],
  view: ClusterView,
  planner: Planner,
  notes: Notes,
) {
  if (!takers.some((taker) => isWorthIt('leader', undefined, store, taker.store, view))) {
    notes(
      () =>
        `store ${store.id} (score ${score.toFixed(1)}) gives no leader: its score exceeds no other by more than the tolerance (setting tolerantSizeRatio)`,
    );
    return undefined;
  }
  for (const region of view.regions.sample(store.id, 'leads', view.random)) {
    if (!isMovable(region, view)) continue;
    const heirs = region.region.peers.filter((peer) => isFitFollower(region, peer));
    const target = takers.find((taker) => {
      return (
        heirs.some(({ storeId }) => storeId === taker.store.id) && isWorthIt('leader', region, store, taker.store, view)
      );
    });
    const transfer = target && planner(region, store, target.store);
    if (transfer !== undefined) return transfer;
  }
  notes(() => `store ${store.id} leads no region that a store with fewer leaders could take over`);
  return undefined;
}

function takeInto(
  { store, score }: Ranked,
  givers: readonly Ranked[],
  view: ClusterView,
  planner: Planner,
  notes: Notes,
) {
  if (!givers.some((giver) => isWorthIt('leader', undefined, giver.store, store, view))) {
    notes(
      () =>
        `store ${store.id} (score ${score.toFixed(1)}) takes no leader: no score exceeds its own by more than the tolerance`,
    );
    return undefined;
  }
  for (const region of view.regions.sample(store.id, 'follows', view.random)) {
    const giver = givers.find((each) => each.store.id === region.leader?.storeId)?.store;
    const heir = region.region.peers.find(({ storeId }) => storeId === store.id);
    if (giver === undefined || heir === undefined || !isFitFollower(region, heir) || !isMovable(region, view)) continue;
    const transfer = isWorthIt('leader', region, giver, store, view) ? planner(region, giver, store) : undefined;
    if (transfer !== undefined) return transfer;
  }
  notes(() => `store ${store.id} has no follower in a region that a clearly fuller store leads`);
  return undefined;
}

function plan(region: RegionView, from: PlacementStats, to: PlacementStats): OperatorPlan | undefined {
  const heir = region.region.peers.find(({ storeId }) => storeId === to.id);
  const reason = `store ${from.id} leads ${from.leaderCount} regions, store ${to.id} leads ${to.leaderCount}`;
  return heir === undefined
    ? undefined
    : planTransfer(region, heir, { source: 'balance-leader', reason, kind: 'balance' });
}

/** Whether balance may touch a region: healthy, at home in its namespace, and nothing under way. */
export function isMovable(region: RegionView, view: ClusterView): boolean {
  const { id, peers } = region.region;
  if (!isHealthy(region) || view.operators.has(id)) return false;
  const namespace = view.namespaceOf(region.region);
  return peers.every(({ storeId }) => (view.stores.get(storeId)?.namespace ?? namespace) === namespace);
}

function tellOfBarred(ranked: readonly Ranked[], view: ClusterView, notes: Notes): void {
  for (const { store } of ranked) {
    const bar = barTo('takeLeader', store, view);
    if (bar !== undefined) notes(() => `store ${store.id} gets no leaders, as it ${bar.reason}`);
  }
}
