import { assert } from '@flotilla/runtime';
import type { AppliedReplica } from '../peer/replica.ts';
import { splitAtBoundaries } from './boundary-split.ts';
import { share } from './region-size.ts';
import type { RegionSplit } from './split-plan.ts';

/**
 * Follows a split that has been applied: the range tree, the regions, the peers and what they remember change in one
 * go, before anything else is handled. A peer that is being destroyed does this too, or deleting its data would delete
 * those of the new regions.
 */
export function followSplit(peer: AppliedReplica, split: RegionSplit): void {
  const { context } = peer;
  const [own, ...others] = split.regions;
  assert(own !== undefined && own.id === peer.regionId, 'the first part is the region itself', {
    regionId: peer.regionId,
  });
  const leads = peer.isLeader && !peer.isDestroying;
  const before = peer.sizeEstimate.size;
  peer.region = own;
  if (peer.isDestroying) context.reservedRegions.set(own.id, own);
  else context.regions.replace({ region: own });
  peer.sizeEstimate.splitInto(split.regions.length);
  context.feeds.regions.add({ type: 'split', region: own, parts: split.regions });
  const size = before === undefined ? undefined : share(before, split.regions.length);
  for (const region of others) {
    context.addPart({ region, size, isLed: leads, isSuperseded: split.leftOut.includes(region.id) });
  }
  peer.logger.info('the region was split', {
    parts: split.regions.map(({ id }) => id),
    version: own.regionEpoch?.version,
  });
  if (!leads) return;
  context.metrics.splits += 1;
  peer.timetable.heartbeatSoon();
  context.scheduler.send({ type: 'reportSplit', regions: split.regions });
  splitAtBoundaries(peer);
}
