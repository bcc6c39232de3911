import { eraftpb, metapb, type schedulerpb } from '@flotilla/protocol';
import { isAccepted } from './case-file.ts';

/** A step as cases write it; a peer is named by its store. */
export interface AskedStep {
  readonly type: string;
  readonly store?: number;
  /** The id of a new peer. */
  readonly peer?: number;
  readonly into?: number;
  readonly passive?: boolean;
}

const { AddNode, AddLearnerNode, RemoveNode } = eraftpb.ConfChangeType;

/** The step that a heartbeat response requests, or `null`. */
export function askedStepOf(response: schedulerpb.RegionHeartbeatResponse, region: metapb.Region): AskedStep | null {
  const { changePeer, transferLeader, mergeRegion } = response;
  if (transferLeader?.peer !== undefined) return { type: 'transferLeader', store: transferLeader.peer.storeId };
  if (mergeRegion?.target !== undefined) return { type: 'mergeRegion', into: mergeRegion.target.id };
  if (changePeer?.peer === undefined) return null;
  const { id: peer, storeId: store } = changePeer.peer;
  switch (changePeer.changeType) {
    case AddLearnerNode:
      return { type: 'addLearner', store, peer };
    case RemoveNode:
      return { type: 'removePeer', store };
    case AddNode: {
      const isLearner = region.peers.some(({ id, role }) => id === peer && role === metapb.PeerRole.Learner);
      return isLearner ? { type: 'promoteLearner', store } : { type: 'addPeer', store, peer };
    }
    default:
      return null;
  }
}

/** Whether a request is the expected one; fields that the case omits may have any value. */
export function isAskedFor(expected: AskedStep | null, found: AskedStep | null): boolean {
  if (expected === null || found === null) return expected === found;
  return Object.entries(expected).every(([field, value]) => isAccepted(value, found[field as keyof AskedStep]));
}
