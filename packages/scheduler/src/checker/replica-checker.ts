import { metapb } from '@flotilla/protocol';
import { type OperatorPlan, planAddition, planMoves, planRemoval } from '../operator/operator-plan.ts';
import type { ClusterView, PlacementStats } from '../view/cluster-view.ts';
import type { RegionView } from '../view/region-view.ts';
import { highestIsolation, isolationScore, regionScore } from '../view/score.ts';
import { isDown } from '../view/store-eligibility.ts';
import { bestStoreFor } from './best-store.ts';
import { isStranded } from './member-checkers.ts';
import type { Notes } from './notes.ts';
import { dropLeavingMember, isOnLearnerStore, supplyLearner } from './roster-rules.ts';

const { Offline, Up } = metapb.StoreState;
const source = 'replica-checker';

/** One reason to change the replicas of a region; the first that brings a plan decides. */
type Rule = (region: RegionView, view: ClusterView, notes: Notes) => OperatorPlan | undefined;

/**
 * Keeps the replicas of a region complete and well placed: lost ones are replaced, missing ones added, extra ones removed, and one
 * that stands badly moves to a better location.
 */
export function checkReplicas(region: RegionView, view: ClusterView, notes: Notes): OperatorPlan | undefined {
  const unknown = region.region.peers.find(({ storeId }) => !view.stores.has(storeId));
  if (unknown !== undefined) {
    notes(() => `store ${unknown.storeId} is not known, so that nothing can be said of the others`);
    return undefined;
  }
  const isHeld = view.isHeld(region.region.id);
  if (isHeld) notes(() => 'a manual operator ran recently, so the number of replicas is left as it is');
  const rules = isHeld ? repairs : [...repairs, makeUp, removeExtra, supplyLearner, relocate];
  for (const rule of rules) {
    const plan = rule(region, view, notes);
    if (plan !== undefined) return plan;
  }
  noteSilentStores(region, view, notes);
  return undefined;
}

/** The leader reports a replica as down only after minutes, but the region is short of it from the first moment. */
function noteSilentStores({ region }: RegionView, view: ClusterView, notes: Notes): void {
  const { maxStoreDownSec, removeDownReplica } = view.settings;
  for (const { storeId } of region.peers) {
    const store = view.stores.get(storeId) as PlacementStats;
    if (!store.isDisconnected || store.state !== Up || !removeDownReplica || isDown(store, view)) continue;
    notes(
      () =>
        `store ${storeId} does not answer; its replica is replaced after ${maxStoreDownSec} s of silence (setting maxStoreDownSec), ` +
        `or now by: flotilla store remove ${storeId}`,
    );
  }
}

const replaceDown: Rule = (region, view, notes) => {
  if (!view.settings.removeDownReplica) return undefined;
  for (const { peer, downSeconds } of region.downPeers) {
    const store = peer === undefined ? undefined : view.stores.get(peer.storeId);
    const member = region.region.peers.find(({ id }) => id === peer?.id);
    if (store === undefined || member === undefined) continue;
    if (!isDown(store, view) || downSeconds < view.settings.maxStoreDownSec) {
      notes(() => `the replica on store ${store.id} does not answer its leader; it may still come back`);
      continue;
    }
    const plan = replace(region, member, `store ${store.id} is down`, view, notes);
    if (plan !== undefined) return plan;
  }
  return undefined;
};

const replaceLeaving: Rule = (region, view, notes) => {
  const { peers } = region.region;
  if (!view.settings.replaceOfflineReplica) return undefined;
  const stranded = peers.find((peer) => isStranded(peer, view));
  if (stranded !== undefined) {
    const reason = `store ${stranded.storeId} is leaving, and has only a learner`;
    return planRemoval(region, stranded, { source, reason, kind: 'replica', priority: 'high' }, view);
  }
  if (peers.some((peer) => isLearner(peer) && !isOnLearnerStore(peer, view))) return undefined;
  for (const peer of peers) {
    const store = view.stores.get(peer.storeId) as PlacementStats;
    if (store.state === Up) continue;
    const plan = replace(region, peer, `store ${store.id} is leaving`, view, notes);
    if (plan !== undefined) return plan;
  }
  return undefined;
};

const makeUp: Rule = (region, view, notes) => {
  const peers = region.region.peers.filter((peer) => !isOnLearnerStore(peer, view));
  const { maxReplicas, makeUpReplica } = view.settings;
  if (!makeUpReplica || peers.length >= maxReplicas) return undefined;
  notes(() => `it has ${peers.length} of ${maxReplicas} replicas`);
  const store = bestStoreFor({ region, staying: storesOf(peers, view), isMissing: true }, view, notes);
  if (store === undefined) return undefined;
  const reason = `it has ${peers.length} of ${maxReplicas} replicas`;
  return planAddition(region, store.id, { source, kind: 'replica', reason });
};

const removeExtra: Rule = (region, view, notes) => {
  const voters = region.region.peers.filter((peer) => !isLearner(peer));
  const { maxReplicas, removeExtraReplica } = view.settings;
  if (!removeExtraReplica || voters.length <= maxReplicas) return undefined;
  // A leaving leader that has found no heir yet is the extra replica.
  if (view.settings.replaceOfflineReplica && view.stores.get(region.leader?.storeId ?? 0)?.state === Offline)
    return undefined;
  const reason = `it has ${voters.length} replicas instead of ${maxReplicas}`;
  notes(() => reason);
  return planRemoval(region, worstOf(voters, region, view).peer, { source, kind: 'replica', reason }, view);
};

const relocate: Rule = (region, view, notes) => {
  const voters = region.region.peers.filter((peer) => !isLearner(peer));
  if (!view.settings.locationReplacement || voters.length === 0 || view.settings.locationLabels.length === 0) {
    return undefined;
  }
  const { peer, isolation } = worstOf(voters, region, view);
  const staying = storesOf(region.region.peers, view, peer);
  if (isolation >= highestIsolation(staying.length, view)) return undefined;
  const store = bestStoreFor({ region, staying, above: isolation }, view, notes);
  if (store === undefined) return undefined;
  const reason = `store ${store.id} is further from its other replicas than store ${peer.storeId}`;
  return planMoves(region, [{ from: peer.storeId, to: store.id }], { source, kind: 'replica', reason }, view);
};

const repairs: readonly Rule[] = [dropLeavingMember, replaceDown, replaceLeaving];

function replace(
  region: RegionView,
  peer: metapb.Peer,
  reason: string,
  view: ClusterView,
  notes: Notes,
): OperatorPlan | undefined {
  const motive = { source, reason, kind: 'replica', priority: 'high' } as const;
  notes(() => `${reason}, which has one of its replicas`);
  const voters = region.region.peers.filter((each) => !isLearner(each));
  if (voters.length > view.settings.maxReplicas) return planRemoval(region, peer, motive, view);
  const store = bestStoreFor(
    { region, staying: storesOf(region.region.peers, view, peer), isMissing: true },
    view,
    notes,
  );
  if (store !== undefined) return planMoves(region, [{ from: peer.storeId, to: store.id }], motive, view);
  // A lost learner beside enough voters needs no successor. Left there, it would keep the region from merging and its store from going.
  const isSpare = isLearner(peer) && voters.length === view.settings.maxReplicas;
  return isSpare ? planRemoval(region, peer, motive, view) : undefined;
}

/** The voter that stands worst: the lowest isolation from the others, and of equals the fullest store. */
function worstOf(voters: readonly metapb.Peer[], { region }: RegionView, view: ClusterView) {
  const judged = voters.map((peer) => {
    const store = view.stores.get(peer.storeId) as PlacementStats;
    const isolation = isolationScore(store, storesOf(region.peers, view, peer), view);
    return { peer, isolation, score: regionScore(store, view) };
  });
  return judged.reduce((worst, each) => {
    const isWorse = each.isolation < worst.isolation;
    return isWorse || (each.isolation === worst.isolation && each.score > worst.score) ? each : worst;
  });
}

function storesOf(peers: readonly metapb.Peer[], view: ClusterView, except?: metapb.Peer): PlacementStats[] {
  return peers.filter((peer) => peer !== except).map(({ storeId }) => view.stores.get(storeId) as PlacementStats);
}

function isLearner({ role }: metapb.Peer): boolean {
  return role === metapb.PeerRole.Learner;
}
