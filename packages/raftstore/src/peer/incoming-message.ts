import { eraftpb, type metapb, raft_serverpb } from '@flotilla/protocol';
import { fromWireMessage, isForwarded, type Message } from '@flotilla/raft';
import { epochOf, findPeer, findPeerOnStore, isEpochStale, isInitialized } from '@flotilla/region';
import { screenForRebuild } from '../damage/replica-rebuild.ts';
import { lacksRoomFor, noteDiskOfSender } from '../disk/full-disk.ts';
import { cannotStore } from '../disk/sick-disk.ts';
import { handleSleepMessage } from '../hibernation/hibernation.ts';
import { handleMergeMessage } from '../merge/merge-driver.ts';
import { isAwaitedByTarget } from '../merge/target-check.ts';
import { doubtMembership } from './membership-ask.ts';
import { reserveRange } from './range-reservation.ts';
import type { AppliedReplica, Replica } from './replica.ts';
import { answerSnapshotRequest, takeReplacement } from './snapshot-request.ts';
import { tombstoneNotice } from './tombstone-notice.ts';

/**
 * Takes a message from the region's peer on another store, unless it comes from, or is meant for, a peer that was
 * removed. `members` are those that the scheduler knows, when it was asked about the sender.
 *
 * A sender's statements are not trusted: the scheduler must confirm a sender that is not a known member, and a later peer
 * that is said to replace this one.
 */
export function handleRaftMessage(
  peer: AppliedReplica,
  message: raft_serverpb.RaftMessage,
  members?: readonly metapb.Peer[],
): void {
  const { fromPeer, toPeer } = message;
  if (fromPeer === undefined || toPeer === undefined || toPeer.storeId !== peer.context.storeId) return;
  if (message.isTombstone) {
    handleTombstoneNotice(peer, message);
    return;
  }
  if (message.wantedSnapshotIndex > 0) {
    answerSnapshotRequest(peer, message);
    return;
  }
  if (message.extra !== undefined && fromPeer.id !== 0 && toPeer.id === peer.meta.id) {
    if (message.extra.hash !== undefined) {
      peer.context.consistency.hear(peer.regionId, fromPeer, message.extra.hash);
      return;
    }
    if (isFromStalePeer(peer, message)) return;
    if (message.extra.machineNote !== undefined) {
      peer.context.machines.get(peer.regionId)?.memberNotes.hear(fromPeer.storeId, message.extra.machineNote);
      return;
    }
    const { MergeCheck, MergeReady } = raft_serverpb.ExtraMessageType;
    const isOfMerge = message.extra.type === MergeCheck || message.extra.type === MergeReady;
    (isOfMerge ? handleMergeMessage : handleSleepMessage)(peer, fromPeer, message.extra);
    return;
  }
  if (message.message === undefined || isFromStalePeer(peer, message)) return;
  if (toPeer.id < peer.meta.id) return;
  if (toPeer.id > peer.meta.id) {
    // If this store's peer was removed and a newer one is being added, the sender asks again once this one is gone.
    doubtMembership(peer);
    return;
  }
  if (members !== undefined) peer.introduce(members);
  if (peer.findPeer(fromPeer.id) === undefined) {
    peer.context.scheduler.send({ type: 'askSender', message });
    return;
  }
  if (message.isDamaged) peer.damagedMembers.add(fromPeer.id);
  else peer.damagedMembers.delete(fromPeer.id);
  if (message.isBehind === true) peer.membersBehind.add(fromPeer.id);
  else peer.membersBehind.delete(fromPeer.id);
  if (peer.isResuming) {
    if (!takeReplacement(peer, message)) return;
  } else if (message.message.msgType === eraftpb.MessageType.MsgSnapshot && !reserveRange(peer, message.message)) {
    peer.context.snapshots.release(message);
    return;
  }
  noteDiskOfSender(peer, message);
  if (lacksRoomFor(peer, message)) return;
  if (cannotStore(peer, message)) return;
  peer.noteIntroduction(message);
  const read = readRaftMessage(peer, message.message);
  const raftMessage = read && screenForRebuild(peer, read);
  if (raftMessage === undefined) return;
  if (raftMessage.type === 'MsgReadIndex' && peer.lease !== undefined) {
    peer.node.stepReadRequest(raftMessage, peer.lease.isHeld(peer.node, peer.context.leaseNowMs()));
  } else {
    peer.node.step(raftMessage);
  }
  if (raftMessage.type === 'MsgHeartbeat' && raftMessage.term === peer.term) {
    peer.leaderContact.hear(message.isUnanswered === true);
  }
}

/** Ends a peer that the scheduler knows to be a member no more, unless it has learned of later changes meanwhile. */
export function handleNoMember(peer: Replica, peerId: number, epoch: metapb.RegionEpoch): void {
  const known = isInitialized(peer.region) ? epochOf(peer.region).confVer : peer.introducedConfVer;
  if (peerId !== peer.meta.id || epoch.confVer <= known || isAwaitedByTarget(peer)) return;
  if (peer.isSoleVoter && peer.merge === undefined) {
    // Nobody else can have removed it: it is the scheduler that was told something wrong.
    peer.logger.error('the scheduler no longer knows the only voter of a region, which stays', { epoch });
    return;
  }
  peer.destroy('the scheduler knows that it is no longer a member', epoch);
}

/** Reads a message from the wire. One of another version, or a broken one, must not stop the store. */
function readRaftMessage(peer: Replica, message: eraftpb.Message): Message | undefined {
  try {
    const read = fromWireMessage(message);
    return read && isForwarded(read) ? undefined : read;
  } catch (error) {
    peer.logger.warn('a raft message cannot be understood', { fromPeer: message.from, error });
    return undefined;
  }
}

/** The sender says that it knows a later epoch, in which this peer is no member: reason enough to ask. */
function handleTombstoneNotice(peer: Replica, message: raft_serverpb.RaftMessage): void {
  const theirs = epochOf(message);
  const ours = epochOf(peer.region);
  if (message.toPeer?.id !== peer.meta.id || theirs.confVer <= ours.confVer) return;
  doubtMembership(peer);
}

/**
 * Whether the sender's epoch is old and the sender is no member any more. A sender that asks for votes is told so: having missed its
 * removal, it would go on asking for ever.
 */
function isFromStalePeer(peer: Replica, message: raft_serverpb.RaftMessage): boolean {
  const { fromPeer } = message;
  if (fromPeer === undefined || !isInitialized(peer.region)) return false;
  const isStale = isEpochStale(epochOf(message), epochOf(peer.region));
  if (!isStale || findPeer(peer.region, fromPeer.id) !== undefined) return false;
  const successor = findPeerOnStore(peer.region, fromPeer.storeId);
  if (successor === undefined && message.message !== undefined && isVoteRequest(message.message)) {
    peer.context.send(tombstoneNotice(message, peer.region.regionEpoch));
  }
  return true;
}

/** Whether the message is of a kind that names its region's range. */
export function carriesRange({ message }: raft_serverpb.RaftMessage): boolean {
  return message !== undefined && (isVoteRequest(message) || message.msgType === eraftpb.MessageType.MsgHeartbeat);
}

/** Whether the sender asks for a vote, or whether it would get one. */
export function isVoteRequest(message: eraftpb.Message): boolean {
  const { MessageType } = eraftpb;
  return message.msgType === MessageType.MsgRequestVote || message.msgType === MessageType.MsgPreVote;
}
