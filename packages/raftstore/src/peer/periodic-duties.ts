import { releaseFromSickDisk } from '../disk/sick-disk.ts';
import { failed, outcomeUnknown } from '../region-error.ts';
import { splitAtBoundaries } from '../split/boundary-split.ts';
import { followCatchingUp } from './catching-up.ts';
import { leaveJointSoon } from './joint-exit.ts';
import { collectLog, proposeCompaction } from './log-compaction.ts';
import { stallReason } from './log-proposal.ts';
import { sendNote } from './machine-fitness.ts';
import { watchLeader } from './membership-ask.ts';
import { retryReads } from './read-admission.ts';
import { pendingPeersOf, regionHeartbeatOf, unheardPeerIdsOf } from './region-report.ts';
import type { Replica } from './replica.ts';
import { stepAside } from './step-aside.ts';

/** Runs a replica's periodic duties; an idle region costs a few additions a tick. `Timetable` says when each is due. */
export function doPeriodicDuties(peer: Replica): void {
  const { boundaries, timetable } = peer;
  for (const retry of timetable.takeRetries()) retry();
  if (timetable.readRetry.pass()) {
    timetable.readRetry.restart();
    retryReads(peer);
  }
  watchLeader(peer);
  watchCommits(peer);
  if (peer.leaderContact.isLost) releaseCallers(peer);
  releaseFromSickDisk(peer);
  if (boundaries.tick()) splitAtBoundaries(peer);
  peer.context.machines.get(peer.regionId)?.tick(peer.leadership);
  sendNote(peer);
  stepAside(peer);
  if (peer.snapshotSource.catchingUp.length > 0) followCatchingUp(peer, peer.node.status().progress);
  if (timetable.logGc.pass()) {
    timetable.logGc.restart();
    collectLog(peer);
    if (peer.isLeader) proposeCompaction(peer);
  }
  const isTurn = timetable.heartbeat.pass();
  if (isTurn) timetable.heartbeat.restart();
  const hasCaughtUp = timetable.hasReportedPending && peer.isLeader && pendingPeersOf(peer).length === 0;
  const hasHeard = timetable.hasReportedUnheard && unheardPeerIdsOf(peer).length === 0;
  if (timetable.isHeartbeatWanted || isTurn || hasCaughtUp || hasHeard) heartbeat(peer);
}

/** Tells the scheduler of the region, if this peer leads it. */
export function heartbeat(peer: Replica): void {
  peer.timetable.isHeartbeatWanted = false;
  peer.timetable.hasReportedPending = false;
  peer.timetable.hasReportedUnheard = false;
  if (!peer.isLeader || !peer.isInitialized) return;
  const request = regionHeartbeatOf(peer);
  peer.timetable.refusedOrder = undefined;
  peer.timetable.hasReportedPending = request.pendingPeers.length > 0;
  peer.timetable.hasReportedUnheard = request.unheardPeerIds.length > 0;
  peer.context.scheduler.send({ type: 'regionHeartbeat', request });
  leaveJointSoon(peer);
}

/** Fails all pending commands with `outcomeUnknown` when nothing has been committed for too long. */
function watchCommits(peer: Replica): void {
  const change = peer.commitWatch.tick(peer.node);
  if (change === undefined) return;
  if (change === 'resumed') {
    peer.logger.info('the region commits again, or has another leader');
    return;
  }
  peer.logger.warn('nothing can be committed: no quorum takes entries', { commit: peer.node.commit });
  for (const { reply } of peer.proposals.drain()) reply(failed(outcomeUnknown(stallReason), peer.term));
}

/** A replica that is cut off learns of commits only when the cut ends. Its subscribers, and its callers from when it led, are served elsewhere. */
function releaseCallers(peer: Replica): void {
  peer.context.machines.get(peer.regionId)?.endFollowing();
  for (const { reply } of peer.proposals.drain())
    reply(failed(outcomeUnknown('the leader has lost its quorum'), peer.term));
}
