import { decodeJson } from './data-layout.ts';

/** The clusters that a cluster has taken the place of. */
export interface Ancestry {
  /** Those that it was restored or recovered from. Their clients go on with it. */
  readonly formerClusterIds: readonly number[];
  /** Those that it was recovered from. Their nodes stop when they hear of it. */
  readonly givenUpClusterIds: readonly number[];
}

/** The ancestry of a cluster that began empty. */
export const noAncestry: Ancestry = { formerClusterIds: [], givenUpClusterIds: [] };

/** Reads the stored record, which may be absent. @throws {SchedulerDataError} with code `schedulerDataCorrupted`. */
export function decodeAncestry(bytes: Uint8Array | undefined): Ancestry {
  return (decodeJson(bytes, 'the former clusters') as Ancestry | undefined) ?? noAncestry;
}

/** Both ancestries as one. */
export function joinAncestries(left: Ancestry, right: Ancestry): Ancestry {
  return {
    formerClusterIds: [...new Set([...left.formerClusterIds, ...right.formerClusterIds])],
    givenUpClusterIds: [...new Set([...left.givenUpClusterIds, ...right.givenUpClusterIds])],
  };
}

/** The clocks of two machines may differ by this much without anybody having noticed. */
const clockMarginMs = 60_000;
/** Timestamps that are ahead get this on top, for a clock that is a little behind and for the leaps of release 0.4 at each election. */
const leapMarginMs = 10_000;

/**
 * A physical part that no timestamp of a lost cluster can plausibly have reached by `nowMs`. The cluster's timestamps stood at `timestampMs` when a
 * clock showed `atMs`; they were ahead of that clock if it had once been wrong, or if the cluster was itself restored.
 *
 * The margins never add up: the new lead is at most both margins together, or else the lead that the lost cluster had.
 */
export function timestampAfterLoss(
  last: { readonly timestampMs: number; readonly atMs: number },
  nowMs: number,
): number {
  const leadMs = last.timestampMs - Math.min(last.atMs, nowMs);
  const marginMs = clockMarginMs + Math.min(leapMarginMs, Math.max(0, leadMs + leapMarginMs - clockMarginMs));
  return Math.ceil(nowMs + Math.max(leadMs, marginMs));
}
