import { couldLead, heirOf, isPreferenceKept, planTransfer } from '../operator/operator-plan.ts';
import { isAtLimit } from './leader-policies.ts';
import type { Scheduler } from './scheduler.ts';

/** Regions whose way back is remembered. */
const mostRemembered = 10_000;

/**
 * Moves leaders away from a store that is clearly slower than the others. They come back once the store has recovered. Meanwhile
 * leader balance leaves the store out, so that the two never undo each other's moves.
 */
export function performanceLeader(): Scheduler {
  /** Where regions led before they were taken away. */
  const origins = new Map<number, number>();
  return {
    name: 'performance-leader',
    run(view, notes) {
      if (isAtLimit(view, notes)) return undefined;
      for (const store of view.stores.values()) {
        if (!view.isSlow(store.id)) continue;
        notes(() => `store ${store.id} is clearly slower than the others`);
        for (const region of view.regions.sample(store.id, 'leads', view.random)) {
          const heir = view.operators.has(region.region.id) ? undefined : heirOf(region, region.region.peers, view);
          if (heir === undefined) continue;
          if (origins.size < mostRemembered) origins.set(region.region.id, store.id);
          const reason = `store ${store.id} is clearly slower than the others`;
          return planTransfer(region, heir, { source: 'performance-leader', reason });
        }
      }
      for (const [regionId, storeId] of origins) {
        if (view.isSlow(storeId)) continue;
        const region = view.regions.getById(regionId);
        const peer = region?.region.peers.find((each) => each.storeId === storeId);
        const hasReturned = region === undefined || peer === undefined || region.leader?.storeId === storeId;
        // The leader of a busy region belongs where the load is even, which may be elsewhere by now.
        const isBusy = view.load?.isLasting === true && view.load.isWarm(regionId);
        if (hasReturned || isBusy || !isPreferenceKept(region, storeId, view)) origins.delete(regionId);
        else if (!view.operators.has(regionId) && couldLead(region, peer, view)) {
          origins.delete(regionId);
          const reason = `store ${storeId} is as fast as the others again`;
          return planTransfer(region, peer, { source: 'performance-leader', reason });
        }
      }
      notes(() => 'no store is clearly slower than the others');
      return undefined;
    },
  };
}
