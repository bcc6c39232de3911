import { randomInt } from 'node:crypto';
import type { flotillapb } from '@flotilla/protocol';
import type { RegionView, SchedulerCore } from '@flotilla/scheduler';
import { SchedulerError } from '@flotilla/scheduler-client';

/** One answer to `ListRegions`. */
export interface RegionListing {
  readonly regions: readonly RegionView[];
  readonly cursor: flotillapb.RegionCursor | undefined;
  readonly hasMore: boolean;
}

/** The most regions in one answer; a client continues from the end key of the last region, or from the cursor. */
const maxListedRegions = 1024;

/** A number for each record of changes, so that a cursor of another leader or process is recognised. */
const sessions = new WeakMap<object, number>();

/** One region, a page of regions, or the regions that have changed. */
export function listRegions(core: SchedulerCore, request: flotillapb.ListRegionsRequest, atMs: number): RegionListing {
  const changes = core.regionChanges;
  const session = sessions.getOrInsertComputed(changes, () => randomInt(2 ** 47));
  const since = request.changedSince;
  if (since === undefined)
    return { regions: regionsOf(core, request), cursor: { session, position: changes.end, atMs }, hasMore: false };
  const ids = since.session === session ? changes.from(since.position, maxListedRegions) : undefined;
  if (ids === undefined) return { regions: [], cursor: undefined, hasMore: false };
  const position = since.position + ids.length;
  // Operators begin and end without a report of their region.
  for (const { operator, endedAtMs = atMs } of core.listOperators())
    if (endedAtMs >= since.atMs) ids.push(operator.regionId);
  const regions = [...new Set(ids)].flatMap((id) => core.getRegionById(id) ?? []);
  return { regions, cursor: { session, position, atMs }, hasMore: position < changes.end };
}

function regionsOf(core: SchedulerCore, { regionId, startKey, limit }: flotillapb.ListRegionsRequest): RegionView[] {
  if (regionId === 0) {
    return core.scanRegions(
      startKey,
      new Uint8Array(0),
      limit > 0 ? Math.min(limit, maxListedRegions) : maxListedRegions,
    );
  }
  const view = core.getRegionById(regionId);
  if (view === undefined) throw new SchedulerError('regionNotFound', `region ${regionId} is unknown`);
  return [view];
}
