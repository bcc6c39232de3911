import { metapb } from '@flotilla/protocol';
import { isJoint } from '@flotilla/region';
import type { OperatorStep } from '@flotilla/scheduler-client';
import { hasPeer, heirOf, type OperatorPlan, planMoves, planOf } from '../operator/operator-plan.ts';
import type { ClusterView } from '../view/cluster-view.ts';
import type { RegionView } from '../view/region-view.ts';
import { may } from '../view/store-eligibility.ts';
import type { Notes } from './notes.ts';
import { isOnLearnerStore } from './roster-rules.ts';

const { Voter, Learner, DemotingVoter, IncomingVoter } = metapb.PeerRole;
const { Offline, Tombstone } = metapb.StoreState;

/** Ends a joint change of membership that was left behind; leadership passes first if the leader is being demoted. */
export function checkJoint(region: RegionView, view: ClusterView, notes: Notes): OperatorPlan | undefined {
  if (!isJoint(region.region)) return undefined;
  const leader = region.region.peers.find(({ id }) => id === region.leader?.id);
  const steps: OperatorStep[] = [];
  if (leader?.role === DemotingVoter) {
    const voters = region.region.peers.map((peer) => (peer.role === IncomingVoter ? { ...peer, role: Voter } : peer));
    const heir = heirOf(region, voters, view);
    if (heir === undefined) {
      notes(() => 'its leader is being demoted, and no other replica can lead now');
      return undefined;
    }
    steps.push({ type: 'transferLeader', peer: heir });
  }
  steps.push({ type: 'changePeers', changes: [] });
  const reason = 'a change of its members was left half done';
  return planOf(region, steps, ['region'], { source: 'joint-checker', reason, kind: 'replica', priority: 'high' });
}

/** Makes a voter of a learner that has caught up. */
export function checkLearners(region: RegionView, view: ClusterView, notes: Notes): OperatorPlan | undefined {
  for (const peer of region.region.peers) {
    if (peer.role !== Learner) continue;
    if (isOnLearnerStore(peer, view)) {
      notes(() => `store ${peer.storeId} is a learner until \`etcdctl member promote\` makes it a voter`);
      continue;
    }
    if (isStranded(peer, view)) {
      notes(() => `the learner on store ${peer.storeId} is not promoted, because that store is leaving`);
      continue;
    }
    const isDown = region.downPeers.some((down) => down.peer?.id === peer.id);
    if (isDown || hasPeer(region.pendingPeers, peer)) {
      notes(() => `the learner on store ${peer.storeId} ${isDown ? 'does not answer' : 'is catching up'}`);
      continue;
    }
    const steps: OperatorStep[] = [{ type: 'promoteLearner', peer: { ...peer, role: Voter } }];
    const reason = `the learner on store ${peer.storeId} has caught up`;
    return planOf(region, steps, ['region'], { source: 'learner-checker', reason, kind: 'replica' });
  }
  return undefined;
}

/**
 * Whether a peer is a learner on a store that was removed, or that is leaving and has fallen silent. A leader may add such a learner after
 * its store was found empty. As a voter it would cost the region its majority, although it may look caught up for a long time.
 */
export function isStranded({ role, storeId }: metapb.Peer, view: ClusterView): boolean {
  const store = role === Learner ? view.stores.get(storeId) : undefined;
  return store?.state === Tombstone || (store?.state === Offline && store.isDisconnected);
}

/** Moves a replica that stands outside its region's namespace back into it. */
export function checkNamespace(region: RegionView, view: ClusterView, notes: Notes): OperatorPlan | undefined {
  if (!view.settings.namespaceRelocation) return undefined;
  const { peers } = region.region;
  const namespace = view.namespaceOf(region.region);
  const misplaced = peers.find(({ storeId }) => {
    const store = view.stores.get(storeId);
    return store !== undefined && store.namespace !== namespace;
  });
  if (misplaced === undefined) return undefined;
  for (const store of view.stores.values()) {
    if (store.namespace !== namespace || peers.some(({ storeId }) => storeId === store.id)) continue;
    if (!may('takePeer', store, view)) continue;
    const reason = `store ${misplaced.storeId} is not of its namespace ${namespace}`;
    const motive = { source: 'namespace-checker', reason, kind: 'replica' } as const;
    const plan = planMoves(region, [{ from: misplaced.storeId, to: store.id }], motive, view);
    if (plan !== undefined) return plan;
  }
  notes(
    () => `store ${misplaced.storeId} is not of its namespace ${namespace}, none of whose stores can take a replica`,
  );
  return undefined;
}
