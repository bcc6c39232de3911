import { eraftpb, raft_serverpb } from '@flotilla/protocol';
import { sendExtra } from '../peer/extra-message.ts';
import type { Replica } from '../peer/replica.ts';
import type { PeerMessage } from '../raft-worker/message.ts';

/**
 * Has a sleeping replica tick on: a leader tells its members by a heartbeat, any other replica tells its leader. With
 * `isLeaderLost` the replica has heard nothing for an election timeout, and says so to its core.
 */
export function wake(peer: Replica, isLeaderLost = false): void {
  const { config, runtime } = peer.context;
  peer.idleness.wake(runtime.clock.monotonicMs());
  peer.node.resume(isLeaderLost ? config.electionTicks : 0);
  const { leader } = peer;
  if (peer.isLeader || isLeaderLost || leader === undefined) return;
  sendExtra(peer, leader, raft_serverpb.ExtraMessageType.WakeUp);
}

/** Wakes a sleeping peer if what it is about to handle needs one that ticks. */
export function wakeFor(peer: Replica, message: PeerMessage): void {
  switch (message.type) {
    case 'raftCommand':
      // Anything else a follower refuses, asleep or not.
      if (peer.isLeader || message.request.header?.replicaRead === true) wake(peer);
      return;
    case 'order':
      if (peer.isLeader) wake(peer);
      return;
    case 'raftMessage':
      if (isWaking(peer, message.message)) wake(peer);
      return;
    case 'splitCheckDone':
      // The size alone is only to be known; one that is too large is split.
      if (message.result.type !== 'failed' && message.result.splitKeys.length > 0) wake(peer);
      return;
    case 'splitRegion':
      wake(peer);
      return;
    case 'start':
    case 'logPersisted':
    case 'applied':
    case 'logReset':
    case 'regionTaskDone':
    case 'snapshotStatus':
    case 'unreachable':
    case 'gcSnapshot':
    case 'comparisonDue':
    case 'comparisonSettled':
    case 'logDestroyed':
      return;
    default:
      // Whatever else there may be: a peer that is awake without need sleeps again soon.
      wake(peer);
  }
}

const { MessageType } = eraftpb;

/** Late responses to a leader's last heartbeats do not wake a peer, and hibernation messages are handled without waking. */
function isWaking(peer: Replica, { extra, message }: raft_serverpb.RaftMessage): boolean {
  if (message === undefined) return extra === undefined;
  const { msgType, reject, term } = message;
  const isAnswer = msgType === MessageType.MsgHeartbeatResponse || msgType === MessageType.MsgAppendResponse;
  return !isAnswer || reject || term !== peer.term;
}
