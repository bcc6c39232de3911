import { type metapb, raft_serverpb } from '@flotilla/protocol';
import type { Replica } from './replica.ts';

/** Sends another peer of the region a message outside the raft protocol; `index` defaults to the end of the log. */
export function sendExtra(
  peer: Replica,
  toPeer: metapb.Peer,
  type: raft_serverpb.ExtraMessageType,
  index: number = peer.node.lastIndex,
): void {
  peer.context.send(
    raft_serverpb.RaftMessage.create({
      regionId: peer.regionId,
      fromPeer: peer.meta,
      toPeer,
      regionEpoch: peer.region.regionEpoch,
      extra: raft_serverpb.ExtraMessage.create({ type, term: peer.term, index }),
    }),
  );
}
