import { successorAfter } from './leader-transfer.ts';
import type { Replica } from './replica.ts';

/**
 * Lets a leader that can do nothing hand its leadership to one voter after the other, until one takes it: because its disk is full,
 * its data are damaged, its own removal is next in the log, or the region is being merged into one that has no replica here. A voter on a
 * full disk is passed over, since it would ignore the order to campaign. Called at each tick.
 */
export function stepAside(peer: Replica): void {
  const { timetable } = peer;
  if (
    !peer.isLeader ||
    !(peer.context.disk.isFull || peer.isDamaged || peer.node.mustHandOver || isFarFromTarget(peer))
  ) {
    timetable.stepAside.hurry();
    return;
  }
  if (!timetable.stepAside.pass()) return;
  timetable.stepAside.restart();
  const successor = successorAfter(peer, timetable.lastSuccessor);
  if (successor === undefined) return;
  timetable.lastSuccessor = successor;
  peer.node.transferLeader(successor);
}

/** Whether the region has sealed a merge into one that this store has no replica of: it cannot be seen from here how that goes. */
function isFarFromTarget({ context, merge }: Replica): boolean {
  return merge?.target !== undefined && merge.isSealed && context.regions.getById(merge.target.id) === undefined;
}
