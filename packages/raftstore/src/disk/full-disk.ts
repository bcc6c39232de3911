// What a region does when disks are full. A delete has to go through the log like any write, and behind every put that is there already.
// So followers tell their leader of a full disk, and the leader refuses puts once no quorum has room for them. It says so in its
// messages, and full followers then take its entries, which the next delete needs to commit.
import { busyReason, eraftpb, type errorpb, metapb, raft_cmdpb, type raft_serverpb } from '@flotilla/protocol';
import type { Message } from '@flotilla/raft';
import type { Replica } from '../peer/replica.ts';
import { serverIsBusy } from '../region-error.ts';

const { MessageType } = eraftpb;
const { PeerRole } = metapb;

/** Why a leader does not take a write for lack of room. */
export function checkDiskRoom(peer: Replica, request: raft_cmdpb.RaftCmdRequest): errorpb.Error | undefined {
  const { disk } = peer.context;
  if (!disk.isFull && disk.fullStores.size === 0) return undefined;
  if (disk.isExhausted || (request.header?.needsRoom === true && !disk.hasRoomForCopies))
    return serverIsBusy(busyReason.diskFull);
  if (freesSpace(peer, request)) {
    peer.timetable.lastDeleteIndex = peer.node.lastIndex + 1;
    return undefined;
  }
  return request.header?.mayUseReserve !== true && refusesPuts(peer) ? serverIsBusy(busyReason.diskFull) : undefined;
}

/** The value of `diskFull` in the peer's messages. */
export function tellsOfFullDisk(peer: Replica): boolean {
  return peer.isLeader ? refusesPuts(peer) : peer.context.disk.isFull;
}

/** The value of `deletesFollow` in a message of the peer. */
export function tellsOfDeletes(peer: Replica, message: Message): boolean {
  return message.type === 'MsgApp' && message.index < peer.timetable.lastDeleteIndex;
}

/** Notes what a follower's answer says of its disk. */
export function noteDiskOfSender(peer: Replica, { diskFull, fromPeer, message }: raft_serverpb.RaftMessage): void {
  const isAnswer =
    message?.msgType === MessageType.MsgHeartbeatResponse || message?.msgType === MessageType.MsgAppendResponse;
  if (!isAnswer || fromPeer === undefined) return;
  const { fullStores } = peer.context.disk;
  if (diskFull === true) fullStores.add(fromPeer.storeId);
  else fullStores.delete(fromPeer.storeId);
}

/** Whether a member is on another store whose disk is full. */
export function isOnFullDisk(peer: Replica, memberId: number): boolean {
  const member = peer.findPeer(memberId);
  return member !== undefined && peer.context.disk.fullStores.has(member.storeId);
}

/** Whether the log need not be kept for a member on a full disk, because a snapshot of the region would take less room there. */
export function isBetterOffWithSnapshot(peer: Replica, memberId: number): boolean {
  const regionBytes = peer.sizeEstimate.size?.bytes ?? Number.POSITIVE_INFINITY;
  return isOnFullDisk(peer, memberId) && 2 * regionBytes < peer.storage.logBytes;
}

/**
 * Whether the peer ignores a message for lack of room. Ignored entries are sent again, and an ignored order to campaign goes to another
 * peer.
 */
export function lacksRoomFor(peer: Replica, { deletesFollow, diskFull, message }: raft_serverpb.RaftMessage): boolean {
  const { disk } = peer.context;
  if (!disk.isFull || message === undefined) return false;
  if (message.msgType === MessageType.MsgTimeoutNow) return true;
  if (message.entries.length === 0) return false;
  if (disk.isExhausted) return true;
  // A leader that refuses puts has only a few uncommitted ones, and needs a quorum for them.
  if (diskFull === true && message.index + message.entries.length > message.commit) return false;
  if ((diskFull === true || deletesFollow === true) && disk.spareBytes > 0) return false;
  return message.entries.some((entry) => addsData(peer, entry));
}

function refusesPuts({ context: { disk }, region }: Replica): boolean {
  if (disk.isFull || disk.fullStores.size === 0) return disk.isFull;
  // A joint configuration needs a quorum of the old voters and one of the new.
  return [PeerRole.IncomingVoter, PeerRole.DemotingVoter].some((half) => {
    const voters = region.peers.filter(({ role }) => role === PeerRole.Voter || role === half);
    return 2 * voters.filter(({ storeId }) => disk.fullStores.has(storeId)).length >= voters.length;
  });
}

/** Whether a command holds nothing but deletes, and calls that their machine allows on a full disk. */
function freesSpace({ context }: Replica, { requests }: raft_cmdpb.RaftCmdRequest): boolean {
  return requests.every(({ call, cmdType }) => {
    if (cmdType !== raft_cmdpb.CmdType.Call) return cmdType === raft_cmdpb.CmdType.Delete;
    return call !== undefined && context.machines.kinds.ofKey(call.key)?.freesSpace?.(call.payload) === true;
  });
}

function addsData(peer: Replica, { data, entryType }: eraftpb.Entry): boolean {
  if (entryType !== eraftpb.EntryType.EntryNormal) return false;
  try {
    return !freesSpace(peer, raft_cmdpb.RaftCmdRequest.decode(data));
  } catch {
    return true;
  }
}
