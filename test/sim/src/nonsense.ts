import { eraftpb, metapb, raft_serverpb } from '@flotilla/protocol';
import type { Random } from '@flotilla/runtime';
import { randomNode } from '@flotilla/test-harness';
import type { Fault } from './fault-context.ts';

const { MessageType } = eraftpb;
const kinds = [
  MessageType.MsgAppend,
  MessageType.MsgAppendResponse,
  MessageType.MsgHeartbeat,
  MessageType.MsgHeartbeatResponse,
  MessageType.MsgRequestVote,
  MessageType.MsgPreVote,
  MessageType.MsgTimeoutNow,
];
/** No real member has an id this high. */
const strangerId = 2 ** 40;

/**
 * Sends a store the messages of a faulty or foreign peer: anything under a stranger's id, and impossible messages under a member's id. None
 * of them may make a region unavailable.
 */
export const nonsense: Fault = (context, random) => {
  const node = randomNode(context, random);
  const statuses = node?.store?.status() ?? [];
  const status = statuses[random.integer(0, Math.max(1, statuses.length))];
  if (node === undefined || status?.region === undefined || status.peer === undefined) return;
  const { region, peer, term } = status;
  context.trace.note(`${node.name} is sent nonsense about region ${region.id}`);
  const members = region.peers.filter(({ id }) => id !== peer.id);
  for (let count = random.integer(1, 20); count > 0; count -= 1) {
    const member = random.fraction() < 0.5 ? members[random.integer(0, Math.max(1, members.length))] : undefined;
    const fromPeer = member ?? metapb.Peer.create({ id: strangerId + count, storeId: strangerId });
    const message = raft_serverpb.RaftMessage.create({
      ...{ fromPeer, toPeer: peer, regionEpoch: epochNear(region.regionEpoch, random) },
      regionId: member !== undefined || random.fraction() < 0.8 ? region.id : strangerId + count,
    });
    const isTombstone = random.fraction() < 0.2;
    const isForLaterPeer = random.fraction() < 0.3;
    const toPeer = isForLaterPeer ? { ...peer, id: strangerId + count } : peer;
    // What a member could truly have sent would be believed, and rightly.
    const isImpossible = member !== undefined && !isForLaterPeer;
    const raft = eraftpb.Message.create({
      ...{ msgType: kinds[random.integer(0, kinds.length)] ?? MessageType.MsgAppend, from: fromPeer.id, to: toPeer.id },
      ...{ term: isImpossible ? 2 ** 52 + count : term + random.integer(0, 3), index: random.integer(0, 1_000) },
    });
    node.store?.deliver(isTombstone ? { ...message, isTombstone } : { ...message, toPeer, message: raft });
  }
};

function epochNear(epoch: metapb.RegionEpoch | undefined, random: Random): metapb.RegionEpoch {
  const { confVer = 1, version = 1 } = epoch ?? {};
  const ahead = random.fraction() < 0.5 ? 2 ** 50 : random.integer(0, 3);
  return { confVer: confVer + ahead, version: version + ahead };
}
