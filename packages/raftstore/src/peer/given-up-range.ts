import type { metapb } from '@flotilla/protocol';
import { compareKeys, endsAfter, isInitialized } from '@flotilla/region';
import type { Replica } from './replica.ts';

/**
 * Deletes the data of `before` that lie beyond the end of a snapshot from after a split: no peer on
 * this store owns that range now. The deletion is queued before the range can be reserved, so it cannot delete later
 * data.
 */
export function deleteGivenUp(peer: Replica, before: metapb.Region, { endKey }: metapb.Region): void {
  const { context } = peer;
  if (!isInitialized(before) || endKey.length === 0 || !endsAfter(before, endKey)) return;
  // After a merge and a split, the region may end before its former start.
  const startKey = compareKeys(endKey, before.startKey) > 0 ? endKey : before.startKey;
  const task = { type: 'destroy', regionId: peer.regionId, startKey, endKey: before.endKey } as const;
  if (!context.scheduleRegionTask(task)) peer.logger.warn('the data behind the new end of a region were left behind');
}
