import type { metapb } from '@flotilla/protocol';
import { isKeyInRegion } from '@flotilla/region';
import type { LedRegion } from './region-survey.ts';

/** An entry of a region's log, and the range that the region had then. */
export interface LogPosition {
  readonly index: number;
  /** Unknown for a position from the ledger. */
  readonly region?: metapb.Region;
}

/**
 * For each region, an entry of its raft log behind which all changes lie that the archive lacks. So a leader finds them without a pass over
 * its region.
 */
export class LogPositions {
  readonly #byRegion: ReadonlyMap<number, LogPosition>;

  constructor(byRegion: ReadonlyMap<number, LogPosition> = new Map()) {
    this.#byRegion = byRegion;
  }

  static fromIndexes(indexes: Readonly<Record<number, number>>): LogPositions {
    return new LogPositions(new Map(Object.entries(indexes).map(([id, index]) => [Number(id), { index }])));
  }

  /** The positions for a timestamp that was given out after a survey. Earlier ones stay for the regions that the survey may have missed. */
  advancedBy(led: readonly LedRegion[], isComplete: boolean): LogPositions {
    const byRegion = new Map(isComplete ? [] : this.#byRegion);
    for (const { appliedIndex, region } of led) byRegion.set(region.id, { index: appliedIndex, region });
    return new LogPositions(byRegion);
  }

  indexOf(regionId: number): number | undefined {
    return this.#byRegion.get(regionId)?.index;
  }

  /** The region's position, or else that of the region from which it may have been split. The store checks whether it was. */
  of(region: metapb.Region): { readonly logRegionId: number; readonly logIndex: number } {
    const own = this.#byRegion.get(region.id);
    if (own !== undefined) return { logRegionId: region.id, logIndex: own.index };
    for (const [logRegionId, { index, region: earlier }] of this.#byRegion) {
      if (earlier !== undefined && isKeyInRegion(region.startKey, earlier)) return { logRegionId, logIndex: index };
    }
    return { logRegionId: 0, logIndex: 0 };
  }

  /** For the ledger, which is written with each file; none if there are more than `limit`. */
  toIndexes(limit = Number.POSITIVE_INFINITY): Record<number, number> {
    if (this.#byRegion.size > limit) return {};
    return Object.fromEntries([...this.#byRegion].map(([id, { index }]) => [id, index]));
  }
}
