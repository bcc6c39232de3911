// A replica whose data are damaged is rebuilt from a snapshot, as the same member of its region.
//
// Its raft log is whole, and may have entries that it has acknowledged and that few others have. So the replica goes on voting, and gives
// up its log only when all of that log is committed and applied. To get there under constant writes, it stops taking further entries.
// From then on it is a replica whose snapshot files are missing (`snapshot-request.ts`), also after a restart.
//
// Every raft message says whether its sender is damaged. A damaged leader hands leadership to a member that is not, and a damaged follower
// waits for such a leader. So when all replicas are damaged, none gives up its data, and the region serves the keys that its leader has whole.
import type { Message } from '@flotilla/raft';
import type { AppliedReplica, Replica } from '../peer/replica.ts';
import { beginRebuild } from '../peer/snapshot-installer.ts';

/**
 * What the core is to take of a message. A damaged replica takes nothing from a sound leader that lengthens its log, and begins its
 * rebuilding as soon as that is safe.
 */
export function screenForRebuild(peer: AppliedReplica, message: Message): Message | undefined {
  const isFromLeader = message.type === 'MsgApp' || message.type === 'MsgHeartbeat';
  if (!isFromLeader || !awaitsRebuild(peer) || message.term !== peer.term) return message;
  const { appliedIndex, node, outstanding, storage } = peer;
  const { lastIndex } = node;
  // A leader that does not know this yet may need this replica's vote before it can make a snapshot.
  const isAllCommitted = message.commit >= lastIndex && node.commit >= lastIndex;
  if (isAllCommitted && appliedIndex >= lastIndex && outstanding.isIdle && !node.hasReady()) {
    peer.logger.warn('the replica is damaged; it stops serving and is rebuilt from a snapshot', { appliedIndex });
    beginRebuild(peer);
    return undefined;
  }
  if (message.type !== 'MsgApp') return message;
  if (isAllCommitted) return undefined;
  // Entries of an earlier term are committed, or replaced, only together with one of this leader's own.
  if (storage.lastIndex() !== lastIndex || storage.term(lastIndex) !== message.term) return message;
  return { ...message, entries: message.entries.filter(({ index }) => index <= lastIndex) };
}

/** A region that is being merged makes no snapshot. Its damage passes to the neighbour with its data, or stays after a rollback. */
function awaitsRebuild(peer: Replica): boolean {
  if (!peer.isDamaged || !peer.context.damage.isRepairable) return false;
  const { install, isLeader, merge, node } = peer;
  const hasSoundLeader = !isLeader && node.hasLeader && !peer.damagedMembers.has(node.leader);
  return hasSoundLeader && install === undefined && merge === undefined;
}
