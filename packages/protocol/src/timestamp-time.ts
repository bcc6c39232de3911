// The only module that reads the milliseconds of a timestamp. A house rule keeps it so.
//
// Timestamps order, and clocks tell the time. A timestamp has a *physical part*, in milliseconds, and a count within that millisecond.
// Physical parts follow the clock of the scheduler's leader, but never go back. So they have a *lead* over the clock
// after a restore, and after the clock was set back.
//
// - A duration, such as the life of a lock, lies between two timestamps and needs no clock.
// - A physical part is what safe points and leases store. It is compared with others, and is never shown as a time or compared with a clock.
// - A time is a Unix time in milliseconds. Each way between a time and a timestamp takes the lead.
//
// The scheduler tells the present lead with each timestamp, and keeps the earlier ones as a history of stretches.
import type { LeadStretch } from './generated/schedulerpb.ts';

const logicalBits = 18n;

/** While physical parts are far ahead, the clock gains one of so many milliseconds on them. */
const msPerGain = 10;

/** The leads that a database's timestamps have had, the oldest first. Before the first stretch, physical parts were times. */
export type LeadHistory = readonly LeadStretch[];

/** A timestamp of a physical part and a count within that millisecond. */
export function timestampOf(physical: number, logical: number): bigint {
  return (BigInt(physical) << logicalBits) | BigInt(logical);
}

/** The physical part of a timestamp. It equals the timestamp's Unix time only while timestamps have no lead over the clock. */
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

/** A timestamp without its count, as safe points and leases are stored. A physical part is no time. */
export function physicalPartOf(timestamp: bigint): number {
  return physicalOf(timestamp);
}

/** The first timestamp of a physical part. */
export function firstTimestampOf(physicalMs: number): bigint {
  return timestampOf(physicalMs, 0);
}

/** The last timestamp of a physical part. */
export function lastTimestampOf(physicalMs: number): bigint {
  return timestampOf(physicalMs + 1, 0) - 1n;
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

/** How far the physical part advances in a duration that begins with this lead. */
export function physicalMsIn(durationMs: number, leadMs: number): number {
  return durationMs - Math.min(leadMs, Math.floor(durationMs / msPerGain));
}

/** How long the physical part takes to advance by `physicalMs`, if it begins with this lead. */
export function durationOf(physicalMs: number, leadMs: number): number {
  return physicalMs + Math.min(leadMs, Math.floor(physicalMs / (msPerGain - 1)));
}

/** The physical part that a stretch has at a time, unless another stretch has begun by then. */
export function physicalInStretch(
  { standsStill, tick: physicalMs, timeMs: fromMs }: LeadStretch,
  timeMs: number,
): number {
  return standsStill ? Math.max(physicalMs, timeMs) : physicalMs + physicalMsIn(timeMs - fromMs, physicalMs - fromMs);
}

/** The times for which no physical part is known, because the clock was wrong. */
export interface UnknownTimes {
  readonly fromMs: number;
  readonly toMs: number;
}

/**
 * The last physical part that had been reached at a time. Of a time that the clock has shown twice, the later moment counts. A time that stands
 * for a duration before the present, `isAgo`, does not count the steps by which the clock was set back.
 */
export function physicalAt(history: LeadHistory, timeMs: number, isAgo = false): number | UnknownTimes {
  let shownMs = timeMs;
  let lastPhysicalMs = Number.POSITIVE_INFINITY;
  for (const stretch of history.toReversed()) {
    const { previousTick, setBackMs, timeMs: toMs, unknownFromMs: fromMs } = stretch;
    if (shownMs >= toMs) return Math.min(physicalInStretch(stretch, shownMs), lastPhysicalMs);
    if (fromMs > 0 && shownMs >= fromMs) return { fromMs, toMs };
    if (isAgo && fromMs === 0) shownMs += setBackMs;
    lastPhysicalMs = previousTick;
  }
  return Math.min(shownMs, lastPhysicalMs);
}

/**
 * A time that is not after the moment at which a physical part was reached. It is earlier than what the clock showed then, if the clock
 * has been corrected since.
 */
export function earliestTimeOfPhysical(history: LeadHistory, physicalMs: number): number {
  let timeMs = timeOfPhysical(history, physicalMs);
  for (const { previousTick, setBackMs, timeMs: fromMs, unknownFromMs } of history) {
    if (previousTick < physicalMs) continue;
    // A step between two runs looks smaller by the pause between them, so the size of a step counts only where nothing else is known.
    timeMs = Math.min(fromMs, unknownFromMs > 0 ? Math.min(timeMs, unknownFromMs) : timeMs - setBackMs);
  }
  return timeMs;
}

/** What the clock showed when a physical part was reached. */
export function timeOfPhysical(history: LeadHistory, physicalMs: number): number {
  const stretch = history.findLast(({ previousTick }) => previousTick < physicalMs);
  if (stretch === undefined) return physicalMs;
  if (physicalMs <= stretch.tick) return stretch.timeMs;
  return stretch.standsStill
    ? physicalMs
    : stretch.timeMs + durationOf(physicalMs - stretch.tick, stretch.tick - stretch.timeMs);
}
