// A process that has a database alone may end whatever earlier such processes have left, since they are dead. The physical parts of their
// timestamps tell what is theirs: a worker, a transaction and a step of a migration each begin with a timestamp.
//
// The span of those physical parts is written with each reservation of timestamps, and ends at the reservation's mark. An oracle that serves others
// too moves the mark and leaves the span, and so does one of an earlier release. The next span then begins at that mark.
//
// Invariant: each timestamp with a physical part in the stored span was given to a process that had the database alone.
import { Buffer } from 'node:buffer';
import { decodeNumber, encodeNumber } from './data-layout.ts';

/** The physical parts from `from` up to `until`, which is left out. */
export interface PhysicalSpan {
  readonly from: number;
  readonly until: number;
}

/** The span of an oracle that begins at `mark` and serves only its own process. */
export function continuedSpan(stored: PhysicalSpan, mark: number): PhysicalSpan {
  return { from: stored.until === mark ? stored.from : mark, until: mark };
}

/** Sixteen bytes: the two numbers. */
export function encodeSpan({ from, until }: PhysicalSpan): Uint8Array {
  return Buffer.concat([encodeNumber(from), encodeNumber(until)]);
}

/** Without a record the span is empty. @throws {SchedulerDataError} with code `schedulerDataCorrupted`. */
export function decodeSpan(bytes: Uint8Array | undefined): PhysicalSpan {
  if (bytes === undefined) return { from: 0, until: 0 };
  const what = 'the ticks of processes that had the database alone';
  return { from: decodeNumber(bytes.subarray(0, 8), what), until: decodeNumber(bytes.subarray(8), what) };
}
