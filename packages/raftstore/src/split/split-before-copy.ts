// A snapshot needs spare disk on both sides, and memory for what is overwritten meanwhile, in proportion to its region. So a grown region
// is split before it is copied: for a follower that the log no longer reaches, for a replica that is rebuilt, and for a new member.
//
// Invariant: no copy waits for good. A split needs the scheduler and a quorum, and the replica that waits may be needed for either.
import { metapb } from '@flotilla/protocol';
import type { Replica } from '../peer/replica.ts';
import type { SplitCheckResult } from '../split-check-worker/message.ts';
import { isNeverSplit, measure } from './region-measurement.ts';

/** Whether a copy of the region has to wait for a split, which this call begins if need be. The caller asks again. */
export function awaitsSplit(peer: Replica): boolean {
  const { context, sizeEstimate } = peer;
  const { growth } = sizeEstimate;
  if (growth === undefined || !peer.isLeader || !sizeEstimate.mayHaveGrown) return false;
  if (isNeverSplit(peer) || !canCommit(peer)) return false;
  const verdict = growth.verdictOnCopy(context.runtime.clock.monotonicMs());
  if (verdict !== undefined) return verdict === 'wait';
  growth.isAwaited = sizeEstimate.isUnderWay || measure(peer, 'split');
  return growth.isAwaited;
}

/** Takes note of the end of a measurement, for the copies that wait. */
export function noteMeasurement(peer: Replica, result: SplitCheckResult): void {
  const { config, runtime } = peer.context;
  const { growth } = peer.sizeEstimate;
  if (growth === undefined) return;
  const nowMs = runtime.clock.monotonicMs();
  // The answer repeats an order that was put off.
  if (growth.isAwaited) peer.timetable.heartbeatSoon();
  growth.isAwaited = false;
  if (result.type === 'failed') growth.noteAttempt('uncuttable', nowMs);
  else if (result.epoch.version === peer.region.regionEpoch?.version && result.isRough !== true) {
    if (result.splitKeys.length > 0) growth.noteAttempt('splitting', nowMs);
    else growth.noteAttempt(result.bytes < config.regionMaxBytes ? 'small' : 'uncuttable', nowMs);
  }
}

/** Whether most voters answer, and need no snapshot. */
function canCommit({ context, meta, node, region, storage }: Replica): boolean {
  const voters = region.peers.filter(({ role }) => role !== metapb.PeerRole.Learner).map(({ id }) => id);
  const following = node.status().progress.filter(({ id, inactiveTicks, next }) => {
    const follows = inactiveTicks <= 3 * context.config.electionTicks && next > storage.truncated.index;
    return voters.includes(id) && (id === meta.id || follows);
  });
  return 2 * following.length > voters.length;
}
