import { eraftpb, metapb } from '@flotilla/protocol';
import { epochOf } from '@flotilla/region';
import type { OperatorStep } from '@flotilla/scheduler-client';
import type { ClusterView, OperatorKind, PlacementStats } from '../view/cluster-view.ts';
import { isPreferred, keepsPreference } from '../view/leader-preference.ts';
import type { RegionView } from '../view/region-view.ts';
import { leaderScore, sharedLevels } from '../view/score.ts';
import { may } from '../view/store-eligibility.ts';

/** An operator gives way to one of higher priority only. */
export type Priority = 'low' | 'normal' | 'high';

/** A change of one region that a checker, a scheduler or a person wants; nothing has been asked for yet. */
export interface OperatorPlan {
  readonly regionId: number;
  /** The checker or scheduler that made the plan, such as `balance-leader`. */
  readonly source: string;
  /** Why, in a few words that go on from the source. */
  readonly reason: string;
  readonly kinds: readonly OperatorKind[];
  readonly priority: Priority;
  /** Peers that are to be added have the id 0 until the operator is submitted. */
  readonly steps: readonly OperatorStep[];
  /** The region's epoch that the steps were made for. */
  readonly epoch: metapb.RegionEpoch;
  /** The other half of a merge, which occupies the neighbour; it begins and ends with this one. */
  readonly companion?: OperatorPlan;
}

/** The source of a plan, and its reason. */
export type Motive = Pick<OperatorPlan, 'source' | 'reason'> & {
  readonly kind?: OperatorKind;
  readonly priority?: Priority;
};

/** One replica that goes from a store to another. */
export interface Move {
  readonly from: number;
  readonly to: number;
}

const { Voter, Learner } = metapb.PeerRole;

/** Leadership goes to the peer on a store. */
export function planTransfer(view: RegionView, heir: metapb.Peer, motive: Motive): OperatorPlan {
  return planOf(view, [{ type: 'transferLeader', peer: heir }], ['leader'], motive);
}

/** Plans the addition of a voter, which starts as a learner. */
export function planAddition(view: RegionView, storeId: number, motive: Motive): OperatorPlan {
  return planOf(view, additionOf(newPeer(storeId)), ['region'], motive);
}

/** Plans the removal of a peer. Undefined if the peer leads and no other peer could take over. */
export function planRemoval(
  view: RegionView,
  peer: metapb.Peer,
  motive: Motive,
  cluster: ClusterView,
): OperatorPlan | undefined {
  const removal: OperatorStep = { type: 'removePeer', peer };
  if (view.leader?.id !== peer.id) return planOf(view, [removal], ['region'], motive);
  const heir = heirOf(view, view.region.peers, cluster);
  if (heir === undefined) return undefined;
  return planOf(view, [{ type: 'transferLeader', peer: heir }, removal], ['region', 'leader'], motive);
}

/**
 * Replicas go from store to store, one after the other: each new one has the data before the old one goes. The leader's goes last,
 * and leadership passes just before. `leaderStoreId`, if given, leads afterwards; otherwise the least loaded store does, if the
 * leader has to change. Undefined when no store could lead.
 *
 * Within a host or zone, the vote passes from the old replica to the new one in a joint change. If both voted for a while, the loss of
 * that location would cost the region its majority.
 */
export function planMoves(
  view: RegionView,
  moves: readonly Move[],
  motive: Motive,
  cluster: ClusterView,
  leaderStoreId?: number,
): OperatorPlan | undefined {
  const leaderStore = view.leader?.storeId;
  const ordered = [...moves].sort(
    (left, right) => Number(left.from === leaderStore) - Number(right.from === leaderStore),
  );
  const steps: OperatorStep[] = [];
  let peers = [...view.region.peers];
  const pass = (): boolean => {
    const candidates = peers.filter((peer) => peer.id !== view.leader?.id);
    const heir =
      leaderStoreId === undefined
        ? heirOf(view, candidates, cluster)
        : candidates.find(({ storeId }) => storeId === leaderStoreId);
    if (heir === undefined) return false;
    steps.push({ type: 'transferLeader', peer: heir });
    return true;
  };
  for (const { from, to } of ordered) {
    const old = peers.find(({ storeId }) => storeId === from);
    if (old === undefined) return undefined;
    const added = newPeer(to);
    const staying = peers.filter((peer) => peer !== old);
    const exchange =
      sharedLevels(from, to, cluster) > 0 ? exchangeOf(view, old, added, staying, cluster, leaderStoreId) : undefined;
    if (exchange !== undefined) {
      steps.push(...exchange);
      peers = [...staying, added];
      continue;
    }
    steps.push(...(old.role === Learner ? additionOf(added).slice(0, 1) : additionOf(added)));
    peers = [...peers, { ...added, role: old.role === Learner ? Learner : Voter }];
    if (from === leaderStore && !pass()) return undefined;
    steps.push({ type: 'removePeer', peer: old });
    peers = peers.filter((peer) => peer !== old);
  }
  const leading = steps.findLast((step) => step.type === 'transferLeader')?.peer.storeId ?? leaderStore;
  const hasToPass = leaderStoreId !== undefined && leaderStoreId !== leading;
  if (hasToPass && !pass()) return undefined;
  const moved: OperatorKind[] = moves.length > 0 ? ['region'] : [];
  const passesLeadership = steps.some(({ type }) => type === 'transferLeader');
  return planOf(view, steps, passesLeadership ? [...moved, 'leader'] : moved, motive);
}

/**
 * The steps by which `added` takes the vote of `old` in a joint change. A leader cannot be demoted, so it first hands over to one of the
 * `staying` voters. Undefined if `old` has no vote, or none of them could lead.
 */
function exchangeOf(
  view: RegionView,
  old: metapb.Peer,
  added: metapb.Peer,
  staying: readonly metapb.Peer[],
  cluster: ClusterView,
  leaderStoreId: number | undefined,
): OperatorStep[] | undefined {
  if (old.role !== Voter) return undefined;
  const steps: OperatorStep[] = [{ type: 'addLearner', peer: added }];
  if (old.id === view.leader?.id) {
    const heir = staying.find(({ storeId }) => storeId === leaderStoreId) ?? heirOf(view, staying, cluster);
    if (heir === undefined) return undefined;
    steps.push({ type: 'transferLeader', peer: heir });
  }
  const changes = [
    { peer: added, changeType: eraftpb.ConfChangeType.AddNode },
    { peer: { ...old, role: Learner }, changeType: eraftpb.ConfChangeType.AddLearnerNode },
  ];
  return [...steps, { type: 'changePeers', changes, known: [added, old] }, { type: 'removePeer', peer: old }];
}

/** A plan of any steps. */
export function planOf(
  { region }: RegionView,
  steps: readonly OperatorStep[],
  moved: readonly OperatorKind[],
  { source, reason, kind, priority = 'normal' }: Motive,
): OperatorPlan {
  const kinds = kind === undefined ? moved : [...new Set([kind, ...moved])];
  return { regionId: region.id, source, reason, kinds, priority, steps, epoch: epochOf(region) };
}

/** The peer that should lead next: of those that could, and that `leaderPreference` ranks best, the one on the store with the lowest leader score. */
export function heirOf(view: RegionView, peers: readonly metapb.Peer[], cluster: ClusterView): metapb.Peer | undefined {
  const able = peers.filter((peer) => couldLead(view, peer, cluster));
  const storeOf = ({ storeId }: metapb.Peer) => cluster.stores.get(storeId) as PlacementStats;
  return leastLedBy(
    able.filter((peer) => !able.some((other) => isPreferred(storeOf(other), storeOf(peer), cluster))),
    cluster,
  );
}

/** Whether `leaderPreference` lets a store take the lead from a leader that could stay. */
export function isPreferenceKept({ leader }: RegionView, storeId: number, cluster: ClusterView): boolean {
  const [from, to] = [cluster.stores.get(leader?.storeId ?? 0), cluster.stores.get(storeId)];
  return from === undefined || to === undefined || keepsPreference(from, to, cluster);
}

/** The peer on the store with the lowest leader score. */
export function leastLedBy(peers: readonly metapb.Peer[], cluster: ClusterView): metapb.Peer | undefined {
  const score = ({ storeId }: metapb.Peer): number =>
    leaderScore(cluster.stores.get(storeId) as PlacementStats, cluster);
  return peers.reduce<metapb.Peer | undefined>(
    (best, peer) => (best === undefined || score(peer) < score(best) ? peer : best),
    undefined,
  );
}

/** Whether a peer could take over: another voter that neither lags nor is down, on a store of its namespace that may take leaders. */
export function couldLead(view: RegionView, peer: metapb.Peer, cluster: ClusterView): boolean {
  const store = cluster.stores.get(peer.storeId);
  if (store === undefined || !isFitFollower(view, peer) || !may('takeLeader', store, cluster)) return false;
  return store.namespace === cluster.namespaceOf(view.region);
}

/** Whether a peer is a voter beside the leader that neither lags nor is down, on a node that can run the region's machine. */
export function isFitFollower(
  { leader, pendingPeers, downPeers, unfitPeerIds }: RegionView,
  peer: metapb.Peer,
): boolean {
  if (peer.role !== Voter || peer.storeId === leader?.storeId || unfitPeerIds?.includes(peer.id)) return false;
  return !hasPeer(pendingPeers, peer) && !downPeers.some((down) => down.peer?.id === peer.id);
}

/** Whether no peer of the region lags or is down. */
export function isHealthy({ pendingPeers, downPeers }: RegionView): boolean {
  return pendingPeers.length === 0 && downPeers.length === 0;
}

/** Whether a peer is among others, by its id. */
export function hasPeer(peers: readonly metapb.Peer[], { id }: metapb.Peer): boolean {
  return peers.some((peer) => peer.id === id);
}

/** A voter by way of a learner, which counts for no quorum while it catches up. */
export function additionOf(peer: metapb.Peer): OperatorStep[] {
  return [
    { type: 'addLearner', peer },
    { type: 'promoteLearner', peer },
  ];
}

function newPeer(storeId: number): metapb.Peer {
  return metapb.Peer.create({ id: 0, storeId });
}

/** The steps with ids for the peers that they add; one id for each store. */
export function withPeerIds(steps: readonly OperatorStep[], takeId: () => number): OperatorStep[] {
  const ids = new Map<number, number>();
  const identified = (peer: metapb.Peer): metapb.Peer => {
    if (peer.id !== 0) return peer;
    const id = ids.getOrInsertComputed(peer.storeId, () => takeId());
    return { ...peer, id };
  };
  return steps.map((step) => {
    if ('peer' in step) return { ...step, peer: identified(step.peer) };
    if (step.type !== 'changePeers' || step.known === undefined) return step;
    const changes = step.changes.map((change) => ({ ...change, peer: change.peer && identified(change.peer) }));
    return { ...step, changes, known: step.known.map(identified) };
  });
}
