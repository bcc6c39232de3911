import { type metapb, raft_serverpb } from '@flotilla/protocol';

/**
 * A message about comparing, from one member of a region to another. Its `ExtraMessage` has the type `None`, which stores of earlier
 * versions ignore without waking the region; a type that they do not know would stop them.
 */
export function hashMessage(
  region: metapb.Region,
  fromPeer: metapb.Peer,
  toPeer: metapb.Peer,
  fields: Partial<raft_serverpb.HashMessage>,
): raft_serverpb.RaftMessage {
  const extra = raft_serverpb.ExtraMessage.create({ hash: raft_serverpb.HashMessage.create(fields) });
  return raft_serverpb.RaftMessage.create({
    regionId: region.id,
    fromPeer,
    toPeer,
    regionEpoch: region.regionEpoch,
    extra,
  });
}
