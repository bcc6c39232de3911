import type { metapb } from '@flotilla/protocol';
import { epochOf } from '@flotilla/region';
import type { Replica } from '../peer/replica.ts';
import type { RegionStart } from './region-start.ts';

/**
 * The keys at which a peer's region may begin by now, if the region still exists and the peer is still a member. A split leaves the
 * first key alone. Only a merge of the left neighbour moves that key, and every member's store prepares such a merge beforehand. So once
 * later regions hold all these keys, the peer is left over. A peer without a range has the key that members told it: nothing
 * merges into a region while one of its members has no data.
 */
export function possibleStarts(peer: Replica): RegionStart[] {
  const { context, regionId } = peer;
  if (!peer.isInitialized) return peer.introducedStart === undefined ? [] : [peer.introducedStart];
  const starts: RegionStart[] = [];
  let region: metapb.Region | undefined = peer.region;
  while (region !== undefined) {
    starts.push({ key: region.startKey, version: epochOf(region).version });
    const left: metapb.Region | undefined = context.regions.findPrevious(region.startKey)?.region;
    region = left !== undefined && context.mergeTargetOf(left.id)?.id === regionId ? left : undefined;
  }
  return starts;
}

/** Whether the scheduler's answer about `asked` still applies: no split or merge has changed the possible starts since. */
export function hasSameStarts(peer: Replica, asked: readonly RegionStart[]): boolean {
  const starts = possibleStarts(peer);
  return starts.length === asked.length && starts.every(({ version }, at) => version === asked[at]?.version);
}
