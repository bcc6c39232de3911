import type { Notes } from '../checker/notes.ts';
import {
  couldLead,
  heirOf,
  isFitFollower,
  isHealthy,
  type OperatorPlan,
  planMoves,
  planTransfer,
} from '../operator/operator-plan.ts';
import type { ClusterView, PlacementStats } from '../view/cluster-view.ts';
import type { RegionView } from '../view/region-view.ts';
import { may, rejectsLeaders } from '../view/store-eligibility.ts';
import type { Scheduler } from './scheduler.ts';

/** Stores with a label of `rejectLeader` hand their leaderships to the others. */
export const rejectLeader: Scheduler = {
  name: 'reject-leader',
  run(view, notes) {
    if (isAtLimit(view, notes)) return undefined;
    for (const store of view.stores.values()) {
      if (!rejectsLeaders(store, view)) continue;
      const reason = `store ${store.id} rejects leaders`;
      const plan = emptyOfLeaders(store.id, { source: 'reject-leader', reason }, view, notes);
      if (plan !== undefined) return plan;
    }
    return undefined;
  },
};

/** Every leader leaves one store, which gets none back meanwhile: for maintenance. */
export function evictLeader(storeId: number): Scheduler {
  const name = `evict-leader ${storeId}`;
  return {
    name,
    run(view, notes) {
      if (isAtLimit(view, notes)) return undefined;
      const motive = { source: name, reason: `store ${storeId} is to lead nothing`, priority: 'high' } as const;
      return emptyOfLeaders(storeId, motive, view, notes);
    },
  };
}

/** One store leads every region that it has a replica of. */
export function grantLeader(storeId: number): Scheduler {
  const name = `grant-leader ${storeId}`;
  return {
    name,
    run(view, notes) {
      if (isAtLimit(view, notes)) return undefined;
      const store = view.stores.get(storeId);
      // The store is paused because of this very scheduler, which is no reason against it.
      if (
        store === undefined ||
        !may('takeLeader', store, {
          settings: view.settings,
          operators: view.operators,
          isPaused: () => false,
          isSlow: (id) => view.isSlow(id),
        })
      ) {
        notes(() => `store ${storeId} cannot lead more now`);
        return undefined;
      }
      for (const region of view.regions.sample(storeId, 'follows', view.random)) {
        const heir = region.region.peers.find((peer) => peer.storeId === storeId);
        if (store.namespace !== view.namespaceOf(region.region)) continue;
        if (heir === undefined || region.leader === undefined || !isHealthy(region)) continue;
        if (view.operators.has(region.region.id) || !isFitFollower(region, heir)) continue;
        const reason = `store ${storeId} is to lead all it can`;
        return planTransfer(region, heir, { source: name, reason, priority: 'high' });
      }
      return undefined;
    },
  };
}

/** Transfers leaders continuously, for stress tests. */
export const shuffleLeader: Scheduler = {
  name: 'shuffle-leader',
  run(view, notes) {
    if (isAtLimit(view, notes)) return undefined;
    for (const storeId of shuffled(view)) {
      if (!may('giveLeader', view.stores.get(storeId) as PlacementStats, view)) continue;
      for (const region of view.regions.sample(storeId, 'leads', view.random)) {
        if (!isHealthy(region) || view.operators.has(region.region.id)) continue;
        const heirs = region.region.peers.filter((peer) => couldLead(region, peer, view));
        const heir = heirs[view.random.integer(0, Math.max(1, heirs.length))];
        if (heir !== undefined) return planTransfer(region, heir, { source: 'shuffle-leader', reason: 'at random' });
      }
    }
    return undefined;
  },
};

/** Moves replicas continuously, for stress tests. */
export const shuffleRegion: Scheduler = {
  name: 'shuffle-region',
  run(view, notes) {
    if (isAtLimit(view, notes) || view.operators.count('region') >= view.settings.regionScheduleLimit) return undefined;
    for (const from of shuffled(view)) {
      for (const role of ['follows', 'leads'] as const) {
        for (const region of view.regions.sample(from, role, view.random)) {
          const plan = moveAnywhere(region, from, view);
          if (plan !== undefined) return plan;
        }
      }
    }
    return undefined;
  },
};

function moveAnywhere(region: RegionView, from: number, view: ClusterView): OperatorPlan | undefined {
  if (region.leader === undefined || !isHealthy(region) || view.operators.has(region.region.id)) return undefined;
  const namespace = view.namespaceOf(region.region);
  const free = shuffled(view).filter((storeId) => {
    const store = view.stores.get(storeId);
    if (store === undefined || region.region.peers.some((peer) => peer.storeId === storeId)) return false;
    return store.namespace === namespace && may('takePeer', store, view);
  });
  const to = free[0];
  if (to === undefined) return undefined;
  return planMoves(region, [{ from, to }], { source: 'shuffle-region', reason: 'at random' }, view);
}

function emptyOfLeaders(
  storeId: number,
  motive: Parameters<typeof planTransfer>[2],
  view: ClusterView,
  notes: Notes,
): OperatorPlan | undefined {
  for (const region of view.regions.sample(storeId, 'leads', view.random)) {
    if (view.operators.has(region.region.id)) continue;
    const heir = heirOf(region, region.region.peers, view);
    if (heir !== undefined) return planTransfer(region, heir, motive);
    notes(() => `store ${storeId} leads region ${region.region.id}, which nobody else can lead now`);
  }
  return undefined;
}

/** Whether no further change of leader may begin; the notes say so then. */
export function isAtLimit({ operators, settings }: ClusterView, notes: Notes): boolean {
  if (operators.count('leader') < settings.leaderScheduleLimit) return false;
  notes(() => 'as many changes of leader are under way as leaderScheduleLimit allows');
  return true;
}

function shuffled({ stores, random }: ClusterView): number[] {
  const ids = [...stores.keys()];
  for (let last = ids.length - 1; last > 0; last -= 1) {
    const other = random.integer(0, last + 1);
    [ids[last], ids[other]] = [ids[other] as number, ids[last] as number];
  }
  return ids;
}
