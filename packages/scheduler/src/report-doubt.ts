import type { metapb } from '@flotilla/protocol';
import { epochOf, findPeer } from '@flotilla/region';
import type { Clock } from '@flotilla/runtime';
import type { RegionReport } from '@flotilla/scheduler-client';
import type { RegionView } from './view/region-view.ts';

/*
 * A report is believed for ever, since whoever knows an older epoch is refused from then on. So a single wrong one would take a
 * region away from all its clients. True ones follow from what is known: regions change by steps, of which each is reported, so
 * that some members stay and the epoch rises a little.
 *
 * Where reports were lost, a true one may look strange. It is believed once the regions that it would replace have been silent for
 * longer than any that lives.
 */

/**
 * How far an epoch may be beyond all that are known. A version rises with a split or a merge, a conf_ver with a change of members,
 * and for each of them the scheduler is asked, or orders it.
 */
const widestEpochGap = 2 ** 20;
/** A region that lives is reported every minute, however idle it is. */
const silenceMs = 180_000;
/** Strange reports that are remembered at a time. */
const maxStrange = 10_000;

/** Why a report of an epoch that is known cannot be true: only a member leads. `undefined` when it can. */
export function doubtLeader({ leader, region }: RegionReport, known: metapb.Region): string | undefined {
  if (findPeer(known, leader.id)?.storeId === leader.storeId) return undefined;
  return `region ${region.id} is reported by peer ${leader.id} on store ${leader.storeId}, which is no member`;
}

/** Why no number of splits, merges and changes can have led to a region's epoch; `undefined` when they can. */
export function doubtEpoch(
  region: metapb.Region,
  known: metapb.Region | undefined,
  latestVersion: number,
): string | undefined {
  const { confVer, version } = epochOf(region);
  if (version - latestVersion > widestEpochGap) {
    return `region ${region.id} is reported with version ${version}; the latest in the cluster is ${latestVersion}`;
  }
  const before = known === undefined ? confVer : epochOf(known).confVer;
  if (confVer - before <= widestEpochGap) return undefined;
  return `region ${region.id} is reported with conf_ver ${confVer}; it was ${before}`;
}

/**
 * The first of `replaced` of which less than half of the members would have stayed. A region that was read from disk and has not
 * reported since may be out of date in any way.
 */
function findStranger(region: metapb.Region, replaced: readonly RegionView[]): RegionView | undefined {
  const stores = new Set(region.peers.map(({ storeId }) => storeId));
  return replaced.find(({ leader, region: { peers } }) => {
    return leader !== undefined && peers.filter(({ storeId }) => stores.has(storeId)).length * 2 < peers.length;
  });
}

interface StrangeReport {
  readonly sinceMs: number;
  readonly replacedIds: readonly number[];
}

/** The reports of regions that would take the place of others on other stores. */
export class StrangeReports {
  readonly #clock: Clock;
  /** By the id of the region that is reported. */
  readonly #reports = new Map<number, StrangeReport>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Why a region is not to take the place of `replaced` yet; `undefined` when it may. */
  doubt(region: metapb.Region, replaced: readonly RegionView[]): string | undefined {
    const stranger = findStranger(region, replaced);
    if (stranger === undefined) return undefined;
    const nowMs = this.#clock.monotonicMs();
    const { sinceMs } = this.#reports.get(region.id) ?? { sinceMs: nowMs };
    this.#reports.delete(region.id);
    if (nowMs - sinceMs > silenceMs) return undefined;
    if (this.#reports.size < maxStrange) {
      this.#reports.set(region.id, { sinceMs, replacedIds: replaced.map((view) => view.region.id) });
    }
    return `region ${region.id} is reported from other stores than region ${stranger.region.id}, whose place it would take`;
  }

  /** Notes that a region lives as it is known: whatever would take its place is wrong. */
  heard(regionId: number): void {
    for (const [strangeId, { replacedIds }] of this.#reports) {
      if (replacedIds.includes(regionId)) this.#reports.delete(strangeId);
    }
  }
}
