import { epochOf } from '@flotilla/region';
import type { Replica } from '../peer/replica.ts';
import { failed, serverIsBusy } from '../region-error.ts';
import type { Reply } from '../reply.ts';
import type { SplitCheckTask } from '../split-check-worker/message.ts';

/** A grown region is split in one go, into as many parts as the scheduler gives ids for. */
const maxGrownSplitKeys = 256;

/** The data of a state machine stay in one region, however large. */
export function isNeverSplit({ context, region }: Replica): boolean {
  return context.machines.kinds.ofRegion(region) !== undefined;
}

/**
 * Schedules a measurement of the region; returns whether the split-check worker accepted it. A `split` looks for parts of
 * `regionSplitBytes` also in a region that may grow.
 */
export function measure(peer: Replica, purpose: 'size' | 'split' = 'size'): boolean {
  if (!peer.context.scheduleSplitCheck({ ...taskOf(peer, 'size'), ...taskOptionsOf(peer, purpose) })) return false;
  peer.sizeEstimate.begin();
  return true;
}

/** Starts the search for the key that halves the region. `reply` receives the outcome of the split at that key. */
export function findMiddle(peer: Replica, reply: Reply): void {
  if (peer.sizeEstimate.middleReply !== undefined) {
    reply(failed(serverIsBusy('another split in the middle is under way'), peer.term));
    return;
  }
  if (peer.context.scheduleSplitCheck(taskOf(peer, 'middle'))) peer.sizeEstimate.middleReply = reply;
  else reply(failed(serverIsBusy('the queue of split checks is full'), peer.term));
}

function taskOptionsOf(peer: Replica, purpose: 'size' | 'split'): Partial<SplitCheckTask> {
  const { growth, needsEstimate, size } = peer.sizeEstimate;
  const { grownRegionBytes = 0, measuresLazily } = peer.context.config;
  if (growth === undefined || isNeverSplit(peer)) return { isEstimate: needsEstimate };
  if (purpose === 'split' || !growth.isAllowed) return { maxSplitKeys: maxGrownSplitKeys };
  return { isEstimate: measuresLazily, growth: { maxBytes: grownRegionBytes, largeAtBytes: size?.largeAtBytes } };
}

function taskOf(peer: Replica, mode: SplitCheckTask['mode']): SplitCheckTask {
  const { region } = peer;
  const { regionMaxBytes, regionSplitBytes, maxSplitKeys } = peer.context.config;
  return {
    regionId: region.id,
    epoch: epochOf(region),
    startKey: region.startKey,
    endKey: region.endKey,
    mode,
    expectedBytes: peer.sizeEstimate.size?.bytes,
    maxBytes: regionMaxBytes,
    splitBytes: regionSplitBytes,
    maxSplitKeys,
  };
}
