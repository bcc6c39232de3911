// How clients and replicas measure the age of a snapshot. Each measures only on its own clocks, so that no two machines have to agree on the time.
import type { Clock } from '@flotilla/runtime';

/** A reading of both clocks of one process. */
export interface Moment {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** The slowest that a clock may run, as a share of true time. The leases of leaders allow the same. */
const slowestRate = 0.9;

/** A replica renews its watermark this many times after a read. Then its region may hibernate. */
export const renewalsPerRead = 20;

/** Reads both clocks. */
export function momentOf(clock: Clock): Moment {
  return { monotonicMs: clock.monotonicMs(), wallMs: clock.wallMs() };
}

/**
 * The most true time that can have passed between two moments. The monotonic clock stands still while a machine is suspended, and the wall clock
 * can be set back, so the one that has come further counts.
 */
export function mostMsBetween(earlier: Moment, later: Moment): number {
  return Math.max(0, later.monotonicMs - earlier.monotonicMs, later.wallMs - earlier.wallMs) / slowestRate;
}

/** The time between two renewals of a watermark whose readers allow `maxStaleMs`. The rest of that time is left for elections. */
export function renewalPeriodMs(maxStaleMs: number): number {
  return Math.min(500, Math.max(10, Math.floor(maxStaleMs / 4)));
}
