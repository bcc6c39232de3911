import { eraftpb, metapb, type schedulerpb } from '@flotilla/protocol';
import { compareKeys, findPeer, isJoint, isStrictlyWithin } from '@flotilla/region';
import { unreachable } from '@flotilla/runtime';
import type { RegionReport } from './region-report.ts';

/** One thing that a region's leader is asked for, again and again, until a report shows it done. */
export type OperatorStep =
  /** A voter at once; a learner that is promoted later puts no quorum at risk while it catches up. */
  | { readonly type: 'addPeer'; readonly peer: metapb.Peer }
  | { readonly type: 'addLearner'; readonly peer: metapb.Peer }
  | { readonly type: 'promoteLearner'; readonly peer: metapb.Peer }
  | { readonly type: 'removePeer'; readonly peer: metapb.Peer }
  | { readonly type: 'transferLeader'; readonly peer: metapb.Peer }
  /** Leadership goes to whichever other voter is fit when the leader reports. */
  | { readonly type: 'evictLeader'; readonly peer: metapb.Peer }
  /**
   * Several changes of membership through a joint configuration; none: leave the one that is under way. `known` are the members
   * that are to change their role: one that was removed meanwhile must not come back under its old id.
   */
  | {
      readonly type: 'changePeers';
      readonly changes: readonly schedulerpb.ChangePeer[];
      readonly known?: readonly metapb.Peer[];
    }
  /** No keys: in the middle. `version` is the region's before the split. */
  | { readonly type: 'splitRegion'; readonly keys: readonly Uint8Array[]; readonly version: number }
  /**
   * `source` goes into its neighbour `target`, which has its peers on the same stores. Only the leader of `source` is asked; the
   * passive step occupies `target` meanwhile.
   */
  | {
      readonly type: 'mergeRegion';
      readonly source: metapb.Region;
      readonly target: metapb.Region;
      readonly isPassive: boolean;
    };

/** How far a step has come; the reason why it can never finish, when the region has changed so. */
export type StepProgress = 'running' | 'finished' | { readonly impossible: string };

/** The request carried by a region heartbeat response. */
export type StepRequest = Partial<
  Pick<
    schedulerpb.RegionHeartbeatResponse,
    'changePeer' | 'transferLeader' | 'changePeerV2' | 'splitRegion' | 'mergeRegion' | 'operatorId' | 'operatorStep'
  >
>;

const { AddNode, AddLearnerNode, RemoveNode } = eraftpb.ConfChangeType;
const { Voter, Learner, IncomingVoter } = metapb.PeerRole;

/** Judges a step by the region's latest report. */
export function judgeStep(step: OperatorStep, report: RegionReport): StepProgress {
  switch (step.type) {
    case 'addPeer':
    case 'addLearner':
      return judgeAdded(step.peer, step.type === 'addPeer', report);
    case 'promoteLearner': {
      const member = findPeer(report.region, step.peer.id);
      if (member === undefined) return gone(step.peer);
      return member.role === Voter ? 'finished' : 'running';
    }
    case 'removePeer':
      return findPeer(report.region, step.peer.id) === undefined ? 'finished' : 'running';
    case 'transferLeader':
      return judgeTransfer(step.peer, report);
    case 'evictLeader':
      return report.leader.id === step.peer.id ? 'running' : 'finished';
    case 'changePeers':
      return judgeChanges(step, report);
    case 'splitRegion':
      return isSplitDone(step, report.region) ? 'finished' : 'running';
    case 'mergeRegion':
      return step.isPassive && covers(report.region, step.source) ? 'finished' : 'running';
    default:
      return unreachable(step, 'operator step');
  }
}

/** The next request for the leader. There is none while the previous request is being carried out. */
export function requestOf(step: OperatorStep, report: RegionReport): StepRequest {
  switch (step.type) {
    case 'addPeer':
      return findPeer(report.region, step.peer.id)?.role === Voter ? {} : change(step.peer, AddNode);
    case 'addLearner': {
      const learner = { ...step.peer, role: Learner };
      return findPeer(report.region, step.peer.id) === undefined ? change(learner, AddLearnerNode) : {};
    }
    case 'promoteLearner': {
      // A voter that lags counts for a quorum that it cannot help to reach.
      const isReady = findPeer(report.region, step.peer.id)?.role === Learner && !isPending(step.peer, report);
      return isReady ? change(step.peer, AddNode) : {};
    }
    case 'removePeer':
      return change(step.peer, RemoveNode);
    case 'transferLeader':
      return { transferLeader: { peer: step.peer } };
    case 'evictLeader': {
      const heir = fitHeir(report);
      return heir === undefined ? {} : { transferLeader: { peer: heir } };
    }
    case 'changePeers':
      return { changePeerV2: { changes: isJoint(report.region) ? [] : step.changes } };
    case 'splitRegion':
      return { splitRegion: { keys: step.keys } };
    case 'mergeRegion':
      return step.isPassive ? {} : { mergeRegion: { target: step.target } };
    default:
      return unreachable(step, 'operator step');
  }
}

/** A short human-readable description of the step. */
export function describeStep(step: OperatorStep): string {
  switch (step.type) {
    case 'changePeers':
      return step.changes.length === 0
        ? 'leave the joint configuration'
        : `change at once: ${step.changes.map(describeChange).join(', ')}`;
    case 'splitRegion':
      return step.keys.length === 0 ? 'split in the middle' : `split at ${step.keys.map(keyText).join(', ')}`;
    case 'mergeRegion':
      return step.isPassive ? `take in region ${step.source.id}` : `merge into region ${step.target.id}`;
    default:
      return `${verbs[step.type]} ${describePeer(step.peer)}`;
  }
}

/** The peers that get a vote by these changes. */
export function promotedBy(changes: readonly schedulerpb.ChangePeer[]): metapb.Peer[] {
  return changes.flatMap(({ changeType, peer }) => (changeType === AddNode && peer !== undefined ? [peer] : []));
}

/** The peer that could lead in the leader's place: a voter that has caught up and is heard of. */
export function fitHeir(report: RegionReport): metapb.Peer | undefined {
  return report.region.peers.find((peer) => isFitHeir(peer, report));
}

const verbs = {
  addPeer: 'add',
  addLearner: 'add the learner',
  promoteLearner: 'promote',
  removePeer: 'remove',
  transferLeader: 'hand leadership to',
  evictLeader: 'hand leadership away from',
} as const;

function isFitHeir(peer: metapb.Peer, { leader, pendingPeers, downPeers }: RegionReport): boolean {
  if (peer.id === leader.id || (peer.role !== Voter && peer.role !== IncomingVoter)) return false;
  return !isPending(peer, { pendingPeers }) && !downPeers.some((down) => down.peer?.id === peer.id);
}

function change(peer: metapb.Peer, changeType: eraftpb.ConfChangeType): StepRequest {
  return { changePeer: { peer, changeType } };
}

function isPending(peer: metapb.Peer, { pendingPeers }: Pick<RegionReport, 'pendingPeers'>): boolean {
  return pendingPeers.some(({ id }) => id === peer.id);
}

function judgeAdded(peer: metapb.Peer, asVoter: boolean, report: RegionReport): StepProgress {
  const { region } = report;
  const member = findPeer(region, peer.id);
  if (member !== undefined) {
    return isPending(peer, report) || (asVoter && member.role !== Voter) ? 'running' : 'finished';
  }
  // A store holds at most one peer of a region, so another peer there bars this one for good.
  const rival = region.peers.find(({ storeId }) => storeId === peer.storeId);
  return rival === undefined ? 'running' : { impossible: `store ${peer.storeId} has peer ${rival.id} of the region` };
}

function judgeTransfer(peer: metapb.Peer, { region, leader }: RegionReport): StepProgress {
  if (leader.id === peer.id) return 'finished';
  const member = findPeer(region, peer.id);
  if (member === undefined) return gone(peer);
  return member.role === Learner ? { impossible: `peer ${peer.id} is a learner` } : 'running';
}

function judgeChanges(
  { changes, known = [] }: Extract<OperatorStep, { type: 'changePeers' }>,
  { region }: RegionReport,
): StepProgress {
  if (isJoint(region)) return 'running';
  if (changes.every((each) => isChangeDone(each, region))) return 'finished';
  const missing = known.find((peer) => findPeer(region, peer.id) === undefined);
  return missing === undefined ? 'running' : gone(missing);
}

function gone({ id }: metapb.Peer): StepProgress {
  return { impossible: `peer ${id} is no longer there` };
}

function isChangeDone({ peer, changeType }: schedulerpb.ChangePeer, region: metapb.Region): boolean {
  const role = peer === undefined ? undefined : findPeer(region, peer.id)?.role;
  if (changeType === RemoveNode) return role === undefined;
  return role === (changeType === AddNode ? Voter : Learner);
}

/** Done when every key is a border of the region; a split in the middle, when the region has split at all. */
function isSplitDone(step: Extract<OperatorStep, { type: 'splitRegion' }>, region: metapb.Region): boolean {
  if (step.keys.length === 0) return (region.regionEpoch?.version ?? 0) > step.version;
  return step.keys.every((key) => !isStrictlyWithin(key, region));
}

/** Whether a region has all keys of another. */
function covers(region: metapb.Region, { startKey, endKey }: metapb.Region): boolean {
  if (compareKeys(region.startKey, startKey) > 0) return false;
  return region.endKey.length === 0 || (endKey.length > 0 && compareKeys(region.endKey, endKey) >= 0);
}

function describeChange({ peer, changeType }: schedulerpb.ChangePeer): string {
  const verb = changeType === RemoveNode ? 'remove' : changeType === AddNode ? 'add the voter' : 'add the learner';
  return `${verb} ${peer === undefined ? '?' : describePeer(peer)}`;
}

function describePeer({ id, storeId }: metapb.Peer): string {
  return `peer ${id} on store ${storeId}`;
}

function keyText(key: Uint8Array): string {
  const text = Buffer.from(key).toString('utf8');
  const isPlain = /^[\x21-\x7e]+$/.test(text);
  return isPlain && text.length <= 64 ? text : `0x${Buffer.from(key.subarray(0, 128)).toString('hex')}`;
}
