// The replica checker's rules for stores that are members of an etcd cluster, each of which holds every region.
import { metapb } from '@flotilla/protocol';
import { type OperatorPlan, planOf, planRemoval } from '../operator/operator-plan.ts';
import type { ClusterView } from '../view/cluster-view.ts';
import type { RegionView } from '../view/region-view.ts';
import { may } from '../view/store-eligibility.ts';

const motive = { source: 'replica-checker', kind: 'replica' } as const;

/** Whether a replica is on a store that was added as a learner. Such a replica is not promoted, and does not count for `maxReplicas`. */
export function isOnLearnerStore({ storeId }: metapb.Peer, view: ClusterView): boolean {
  return view.stores.get(storeId)?.rosterRole === 'learner';
}

/** Removes the replica of a member that leaves. It needs no successor, because the other members have replicas of their own. */
export function dropLeavingMember(region: RegionView, view: ClusterView): OperatorPlan | undefined {
  for (const peer of region.region.peers) {
    const store = view.stores.get(peer.storeId);
    if (store?.rosterRole === undefined || store.state === metapb.StoreState.Up) continue;
    const plan = planRemoval(
      region,
      peer,
      { ...motive, reason: `store ${store.id} is leaving`, priority: 'high' },
      view,
    );
    if (plan !== undefined) return plan;
  }
  return undefined;
}

/** Gives a store that was added as a learner its replica of the region. */
export function supplyLearner(region: RegionView, view: ClusterView): OperatorPlan | undefined {
  for (const store of view.stores.values()) {
    if (store.rosterRole !== 'learner' || region.region.peers.some(({ storeId }) => storeId === store.id)) continue;
    // Everything else that would bar a voter from taking a replica bars a learner too.
    if (!may('takePeer', { ...store, rosterRole: 'voter' }, view)) continue;
    const peer = metapb.Peer.create({ storeId: store.id });
    const reason = `store ${store.id} was added as a learner`;
    return planOf(region, [{ type: 'addLearner', peer }], ['region'], { ...motive, reason });
  }
  return undefined;
}
