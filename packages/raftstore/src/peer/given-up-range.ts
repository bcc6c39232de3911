import type { metapb } from '@flotilla/protocol';
import { compareKeys, isInitialized } from '@flotilla/region';
import type { Replica } from './replica.ts';

/**
 * Deletes the data beyond the region's new end, after a snapshot from after a split has shrunk the region: no peer on
 * this store owns that range now. The deletion is queued before the range can be claimed, so it cannot delete later
 * data.
 */
export function deleteGivenUp(peer: Replica, before: metapb.Region): void {
  const { context, region } = peer;
  const { endKey } = region;
  const isWhole = endKey.length === 0 || compareKeys(before.endKey, endKey) === 0;
  if (!isInitialized(before) || isWhole) return;
  peer.sizeEstimate.forget();
  const task = { type: 'destroy', regionId: peer.regionId, startKey: endKey, endKey: before.endKey } as const;
  if (!context.scheduleRegionTask(task)) peer.logger.warn('the data behind the new end of a region were left behind');
}
