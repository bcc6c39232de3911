import type { errorpb, raft_cmdpb } from '@flotilla/protocol';
import { isLogBackedUp, sickDiskReason } from '../disk/sick-disk.ts';
import { notLeader, raftEntryTooLarge, serverIsBusy } from '../region-error.ts';
import type { Reply } from '../reply.ts';
import type { Replica } from './replica.ts';

/** Why no command is taken while nothing can be committed. */
export const stallReason = 'no quorum takes entries';

/** Checks the entry's size and the room in the queues. Done last, since the earlier checks are cheap. */
export function checkRoom(peer: Replica, entryBytes: number): errorpb.Error | undefined {
  const { applyQueue, config } = peer.context;
  if (entryBytes > config.maxEntryBytes) return raftEntryTooLarge(peer.regionId, entryBytes, config.maxEntryBytes);
  if (peer.proposals.length + peer.writes.waiting >= config.maxPendingProposals) {
    return serverIsBusy('too many proposals of the region are under way');
  }
  if (peer.commitWatch.isStalled(peer.node)) return serverIsBusy(stallReason);
  if (isLogBackedUp(peer)) return serverIsBusy(sickDiskReason);
  if (applyQueue.bytes >= config.maxApplyQueueBytes) return serverIsBusy('the apply queue is full');
  return undefined;
}

/** Remembers who to answer when the log entry that the core has just taken is applied. */
export function trackProposal(peer: Replica, request: raft_cmdpb.RaftCmdRequest, reply: Reply): void {
  const { metrics, runtime } = peer.context;
  metrics.proposals += 1;
  const proposedAtMs = runtime.clock.monotonicMs();
  peer.proposals.push({ index: peer.node.lastIndex, term: peer.term, request, reply, proposedAtMs });
}

/** Why the core did not take a proposal. */
export function proposalRefusal(peer: Replica): errorpb.Error {
  if (!peer.isLeader) return notLeader(peer.regionId, peer.leader);
  return serverIsBusy('leadership is being transferred, or too much is uncommitted');
}
