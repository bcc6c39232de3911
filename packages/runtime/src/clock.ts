import { performance } from 'node:perf_hooks';
import { runInNewContext } from 'node:vm';

/** Reads time. Durations are always measured with `monotonicMs`; `wallMs` is for people and for timestamps. */
export interface Clock {
  /** Milliseconds since an arbitrary origin, with fractions; never goes back. */
  monotonicMs(): number;
  /** Milliseconds since the Unix epoch; may jump either way. */
  wallMs(): number;
}

/** The clock of this process. */
export const systemClock: Clock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
};

/** The `Date` of a context of its own, which no program has replaced. */
let machineDate: DateConstructor | undefined;

/**
 * The clock for times that cross threads. Readings of `systemClock` count from an origin that each thread may have of its own, and
 * `performance.timeOrigin` cannot reconcile them, because it follows the wall clock. All threads read this clock alike.
 *
 * Its wall time is the machine's, because a test that fakes `Date` does so in one thread only.
 */
export const processClock: Clock = {
  monotonicMs: () => Number(process.hrtime.bigint()) / 1e6,
  wallMs() {
    machineDate ??= runInNewContext('Date') as DateConstructor;
    return machineDate.now();
  },
};
