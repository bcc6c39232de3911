import { changeMembership } from '../confchange/changer.ts';
import { type ConfChange, decodeConfChange } from '../confchange/conf-change.ts';
import { type Membership, memberIds } from '../tracker/membership.ts';
import type { Progress } from '../tracker/progress.ts';
import type { RaftState } from './raft-state.ts';

/*
 * A member that learns that its removal is committed is gone at once, and its vote with it. The leader that told it may end
 * before it has applied the removal itself; started again it counts the member still, and where the remaining ones are no
 * majority of the old configuration, as of two, nobody can be elected ever again. So with `withholdRemovals` a leader tells
 * a member that it is removed only once it has applied the removal, which no end of the process takes back.
 *
 * For the same reason a leader does not commit its own removal, which one before it may have left in the log: it would be gone
 * before the others are sure to know. It goes on without that entry until another leads, who commits it.
 */

/** The commit index as a member may know it. */
export function commitFor(raft: RaftState, progress: Progress): number {
  const { committed, applied } = raft.log;
  const removedAt = raft.withheldRemovals?.get(progress.id);
  return removedAt === undefined || removedAt <= applied ? committed : Math.min(committed, removedAt - 1);
}

/**
 * Leader: answers how far it may commit when a quorum has stored the log through `index`, and notes whose removals are on the
 * way there.
 */
export function withholdRemovals(raft: RaftState, index: number): number {
  const { config, log, pendingConfIndex } = raft;
  if (raft.ownRemovalIndex > 0) return Math.min(index, raft.ownRemovalIndex - 1);
  if (!config.withholdRemovals || pendingConfIndex <= Math.max(log.committed, log.applied)) return index;
  const entries = log.entries(log.committed + 1, Math.min(index, pendingConfIndex) + 1, Number.POSITIVE_INFINITY);
  if (entries === 'compacted') return index;
  for (const { type, data, index: removedAt } of entries) {
    const change = type === 'normal' ? undefined : decodeConfChange(type, data);
    if (change === undefined) continue;
    const removed = removedBy(raft.tracker.membership, change);
    if (removed.includes(raft.id)) {
      raft.ownRemovalIndex = removedAt;
      return removedAt - 1;
    }
    for (const id of removed) {
      raft.withheldRemovals ??= new Map();
      raft.withheldRemovals.set(id, removedAt);
    }
  }
  return index;
}

/**
 * The members that a change removes. If the change does not fit yet, because an earlier one is not applied, they are read from its steps.
 */
function removedBy(before: Membership, change: ConfChange): readonly number[] {
  const changed = changeMembership(before, change);
  if (typeof changed === 'string') {
    return change.steps.filter(({ kind }) => kind === 'remove').map(({ nodeId }) => nodeId);
  }
  const left = memberIds(changed.membership);
  return memberIds(before).filter((id) => !left.includes(id));
}
