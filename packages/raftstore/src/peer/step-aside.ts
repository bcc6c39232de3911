import {
  areOthersEnough,
  bestSuccessor,
  fitterSuccessor,
  isBehind,
  readySuccessor,
  successorAfter,
} from './leader-transfer.ts';
import type { Replica } from './replica.ts';
import { isUnfitToLead } from './unfit-store.ts';

/**
 * Lets a leader that can do nothing hand its leadership to one voter after the other, until one takes it: because its disk is full
 * or sick, its process is starved of CPU time, its data are damaged, its own removal is next in the log, or the region is being merged into one that has no replica here. A voter on a
 * full disk is passed over, since it would ignore the order to campaign. A new leader with a long backlog to apply hands over too, but
 * only to a voter that has none. A leader that cannot run its region's machine hands over to a voter that can. Called at each tick.
 */
export function stepAside(peer: Replica): void {
  const { timetable } = peer;
  const fitter = peer.isLeader && peer.node.transferee === 0 ? fitterSuccessor(peer) : undefined;
  if (fitter !== undefined) {
    peer.node.transferLeader(fitter);
    return;
  }
  if (peer.isLeader && isUnfitToLead(peer.context) && !peer.node.mustHandOver) {
    leaveUnfitStore(peer);
    return;
  }
  if (
    !peer.isLeader ||
    !(peer.context.disk.isFull || peer.isDamaged || peer.node.mustHandOver || isFarFromTarget(peer))
  ) {
    timetable.stepAside.hurry();
    leaveBacklog(peer);
    return;
  }
  if (!timetable.stepAside.pass()) return;
  timetable.stepAside.restart();
  const successor = successorAfter(peer, timetable.lastSuccessor);
  if (successor === undefined) return;
  timetable.lastSuccessor = successor;
  peer.node.transferLeader(successor);
}

/** Callers wait meanwhile, so the voter with the longest log is asked first, and as soon as there is one. */
function leaveUnfitStore(peer: Replica): void {
  const { timetable } = peer;
  if (!timetable.stepAside.pass()) return;
  // An election that needs the vote of a sick log may never end, whereas this leader can still serve reads.
  if (peer.context.diskHealth.isLogSick && !areOthersEnough(peer)) return;
  const best = bestSuccessor(peer);
  const successor = best === timetable.lastSuccessor ? successorAfter(peer, best) : best;
  if (successor === undefined) return;
  timetable.stepAside.restart();
  timetable.lastSuccessor = successor;
  peer.node.transferLeader(successor);
}

/** Raft elects by the log alone, so a new leader may be far behind in applying. A short backlog is applied sooner than handed over. */
function leaveBacklog(peer: Replica): void {
  const { backlog } = peer.timetable;
  if (!peer.isLeader || peer.leadership !== undefined || !isBehind(peer)) {
    backlog.restart();
    return;
  }
  const successor = backlog.pass() ? readySuccessor(peer) : undefined;
  if (successor === undefined) return;
  backlog.restart();
  peer.node.transferLeader(successor);
}

/** Whether the region has sealed a merge into one that this store has no replica of: it cannot be seen from here how that goes. */
function isFarFromTarget({ context, merge }: Replica): boolean {
  return merge?.target !== undefined && merge.isSealed && context.regions.getById(merge.target.id) === undefined;
}
