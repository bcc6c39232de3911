import type { Replica } from '../peer/replica.ts';
import { failed, invalidRequest, regionNotFound, serverIsBusy } from '../region-error.ts';
import { ignoreReply, type Reply } from '../reply.ts';
import type { SplitCheckResult } from '../split-check-worker/message.ts';
import { isNeverSplit, measure } from './region-measurement.ts';
import { noteMeasurement } from './split-before-copy.ts';
import { prepareSplit } from './split-preparation.ts';

/** Decides at each tick whether the leader has its region measured. A region that turns out to be too large is split. */
export function considerSplit(peer: Replica): void {
  const { context, sizeEstimate } = peer;
  // What the scheduler has told a former leader is out of date by its next term.
  if (!peer.isLeader) sizeEstimate.growth?.allow(true);
  if (!sizeEstimate.check.pass()) return;
  // Stays due while the worker is busy with other regions, so that none is passed over at every interval.
  const isWorthIt =
    peer.isLeader &&
    sizeEstimate.isWorthMeasuring(context.config.regionSplitBytes) &&
    !sizeEstimate.canWait(context.config, isNeverSplit(peer));
  if (isWorthIt && !(context.isSplitCheckIdle() && measure(peer))) return;
  sizeEstimate.noteTime(context.config.splitCheckIntervalMs);
  sizeEstimate.nextInterval();
}

/**
 * Has a region measured that fell asleep before it could be, as after a start with many regions. The worker's queue bounds
 * how many wait; another visit comes. A rough size is renewed too.
 */
export function measureIfUnknown(peer: Replica): void {
  const { sizeEstimate } = peer;
  sizeEstimate.noteTime(peer.context.config.idleRegionHeartbeatIntervalMs);
  if ((sizeEstimate.size === undefined || sizeEstimate.isOutdated) && !sizeEstimate.isUnderWay) measure(peer);
}

/** Takes in what the worker found, and splits the region if it is too large or is to be halved. */
export function followSplitCheck(peer: Replica, result: SplitCheckResult): void {
  const isMiddle = result.mode === 'middle';
  // Whoever asked an earlier peer of this region has been answered.
  if (isMiddle && peer.sizeEstimate.middleReply === undefined) return;
  const reply = isMiddle ? takeMiddleReply(peer) : ignoreReply;
  if (!isMiddle) noteMeasurement(peer, result);
  if (result.type === 'failed') {
    if (!isMiddle) peer.sizeEstimate.fail();
    peer.logger.warn('a region could not be measured', { code: result.code, reason: result.message });
    reply(failed(serverIsBusy(`the region could not be measured (${result.code})`), peer.term));
    return;
  }
  const { kinds } = peer.context.machines;
  const splitKeys = isNeverSplit(peer) ? [] : result.splitKeys.filter((key) => kinds.partedBy([key]) === undefined);
  if (!isMiddle) {
    const { bytes, isRough, keys, largeAtBytes } = result;
    const size = { bytes, keys, isRough, largeAtBytes };
    const isOfThisRange = result.epoch.version === peer.region.regionEpoch?.version;
    peer.sizeEstimate.finish(isOfThisRange ? size : undefined, splitKeys.length > 0);
  }
  if (splitKeys.length > 0) prepareSplit(peer, result.epoch, splitKeys, reply);
  else if (isMiddle) {
    reply(failed(invalidRequest('splitKeys', 'a region with fewer than two keys has no middle'), peer.term));
  }
}

/** Fails a pending request to split in the middle, because the peer is removed or, with `reason`, the store closes. */
export function abandonSplit(peer: Replica, reason?: string): void {
  const error = reason === undefined ? regionNotFound(peer.regionId) : serverIsBusy(reason);
  takeMiddleReply(peer)(failed(error));
}

function takeMiddleReply({ sizeEstimate }: Replica): Reply {
  const reply = sizeEstimate.middleReply ?? ignoreReply;
  sizeEstimate.middleReply = undefined;
  return reply;
}
