import type { metapb } from '@flotilla/protocol';
import { compareKeys, endsAfter, isInitialized } from '@flotilla/region';
import type { Replica } from './replica.ts';

/**
 * Deletes the data of `before` that lie beyond the end of a snapshot from after a split: no peer on
 * this store owns that range now. The deletion is queued before the range can be reserved, so it cannot delete later
 * data.
 */
export function deleteGivenUp(peer: Replica, before: metapb.Region, { endKey }: metapb.Region): void {
  if (!isInitialized(before) || endKey.length === 0 || !endsAfter(before, endKey)) return;
  // After a merge and a split, the region may end before its former start.
  const startKey = compareKeys(endKey, before.startKey) > 0 ? endKey : before.startKey;
  peer.context.deleteRange(peer.regionId, { startKey, endKey: before.endKey });
}
