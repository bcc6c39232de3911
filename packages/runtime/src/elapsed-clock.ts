import type { Clock } from './clock.ts';

/** The wall clock tells whole milliseconds, and is slowed or hurried a little to keep it right. */
const toleranceMs = 10;

/**
 * A reading of time that also counts the time in which the machine was suspended: the monotonic clock stands still then, and the wall clock
 * shows the gap. For decisions that are wrong when too late, such as the end of a leader's lease; a wall clock that is set forward makes
 * them early. Never goes back.
 */
export function createElapsedClock(clock: Clock): () => number {
  let monotonicMs = clock.monotonicMs();
  let wallMs = clock.wallMs();
  let sleptMs = 0;
  return () => {
    const before = { monotonicMs, wallMs };
    monotonicMs = clock.monotonicMs();
    wallMs = clock.wallMs();
    const missedMs = wallMs - before.wallMs - (monotonicMs - before.monotonicMs);
    if (missedMs > toleranceMs) sleptMs += missedMs;
    return monotonicMs + sleptMs;
  };
}
