import { epochOf } from '@flotilla/region';
import type { Replica } from '../peer/replica.ts';
import { failed, serverIsBusy } from '../region-error.ts';
import type { Reply } from '../reply.ts';
import type { SplitCheckTask } from '../split-check-worker/message.ts';

/** Schedules a measurement of the region; returns whether the split-check worker accepted it. */
export function measure(peer: Replica): boolean {
  const task = { ...taskOf(peer, 'size'), isEstimate: peer.sizeEstimate.needsEstimate };
  if (!peer.context.scheduleSplitCheck(task)) return false;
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

function taskOf(peer: Replica, mode: SplitCheckTask['mode']): SplitCheckTask {
  const { region } = peer;
  const { regionMaxBytes, regionSplitBytes, maxSplitKeys } = peer.context.config;
  return {
    regionId: region.id,
    epoch: epochOf(region),
    startKey: region.startKey,
    endKey: region.endKey,
    mode,
    maxBytes: regionMaxBytes,
    splitBytes: regionSplitBytes,
    maxSplitKeys,
  };
}
