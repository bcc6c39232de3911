import { raft_serverpb } from '@flotilla/protocol';
import { type Message, toWireMessage } from '@flotilla/raft';
import { tellsOfDeletes, tellsOfFullDisk } from '../disk/full-disk.ts';
import { isBehind } from './leader-transfer.ts';
import type { Replica } from './replica.ts';

const noKey = new Uint8Array(0);

/** Wraps a message of the raft core with what the receiver has to know of its sender, and hands it to the transport. */
export function sendRaftMessage(peer: Replica, message: Message): void {
  const toPeer = peer.findPeer(message.to);
  const wire = toWireMessage(message);
  if (toPeer === undefined || wire === undefined) return;
  // The range tells a store without this peer whether the peer it is asked to create would overlap another.
  const introduces = message.type === 'MsgVote' || message.type === 'MsgPreVote' || message.type === 'MsgHeartbeat';
  const raftMessage = raft_serverpb.RaftMessage.create({
    regionId: peer.regionId,
    fromPeer: peer.meta,
    toPeer,
    message: wire,
    regionEpoch: peer.region.regionEpoch,
    startKey: introduces ? peer.region.startKey : noKey,
    endKey: introduces ? peer.region.endKey : noKey,
    isDamaged: peer.isDamaged,
    diskFull: tellsOfFullDisk(peer),
    deletesFollow: tellsOfDeletes(peer, message),
    isUnanswered: peer.leaderContact.tellsOfSilence(message) || undefined,
    isBehind: isBehind(peer) || undefined,
  });
  if (message.type === 'MsgSnap') peer.context.snapshots.send(raftMessage);
  else peer.context.send(raftMessage);
}
