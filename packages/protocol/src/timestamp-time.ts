// The only module that reads the milliseconds of a timestamp. A house rule keeps it so.
//
// Timestamps order, and clocks tell the time. A timestamp is a *tick* and a count within that tick. Ticks follow the clock of the scheduler's
// leader, one for each millisecond, but never go back. So they have a *lead* over the clock after a restore, and after the clock was set back.
//
// - A duration, such as the life of a lock, lies between two timestamps and needs no clock.
// - A tick is what safe points and leases store. It is compared with other ticks, and is never shown as a time or compared with a clock.
// - A time is a Unix time in milliseconds. Each way between a time and a timestamp takes the lead.

const logicalBits = 18n;

/** A timestamp of a tick and a count within that tick. */
export function timestampOf(physical: number, logical: number): bigint {
  return (BigInt(physical) << logicalBits) | BigInt(logical);
}

/** The tick of a timestamp. It equals the timestamp's Unix time only while timestamps have no lead over the clock. */
export function physicalOf(timestamp: bigint): number {
  return Number(timestamp >> logicalBits);
}

/** The first of the `count` timestamps that a scheduler has answered with the last of them. */
export function timestampIn(answer: { readonly physical: number; readonly logical: number }, count = 1): bigint {
  return timestampOf(answer.physical, answer.logical - count + 1);
}

/** The duration from one timestamp to another. It is negative if `later` is the earlier one. */
export function msBetween(earlier: bigint, later: bigint): number {
  return physicalOf(later) - physicalOf(earlier);
}

/** The timestamp that comes a duration after another, or for a negative duration before it. */
export function timestampAfter(timestamp: bigint, ms: number): bigint {
  return timestamp + (BigInt(ms) << logicalBits);
}

/** A timestamp without its count, as safe points and leases are stored. A tick is no time. */
export function tickOf(timestamp: bigint): number {
  return physicalOf(timestamp);
}

/** The first timestamp of a tick. */
export function firstTimestampOf(tick: number): bigint {
  return timestampOf(tick, 0);
}

/** The last timestamp of a tick. */
export function lastTimestampOf(tick: number): bigint {
  return timestampOf(tick + 1, 0) - 1n;
}

/** How far a timestamp was ahead of a clock that showed `timeMs` when the timestamp was given out. */
export function leadOf({ timeMs, timestamp }: { readonly timestamp: bigint; readonly timeMs: number }): number {
  return physicalOf(timestamp) - timeMs;
}

/** The time of a timestamp that was given out with this lead. */
export function timeOf(timestamp: bigint, leadMs: number): number {
  return physicalOf(timestamp) - leadMs;
}

/** The last timestamp of the millisecond `timeMs`, in which timestamps had this lead. */
export function lastTimestampAt(timeMs: number, leadMs: number): bigint {
  return lastTimestampOf(timeMs + leadMs);
}
