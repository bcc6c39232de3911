// A scheduler's database may be older than the data of the store beside it, as in a copy of a directory that was in use. The scheduler would
// then give out timestamps below the latest commits, and ids that regions have already. So a store keeps the marks of the scheduler in its
// process with its raft log, and the scheduler goes on behind them.
//
//   cluster id, start of the reserved timestamps, timestamp mark, id mark        each as `encodeNumber` writes it
import { decodeNumber, encodeNumber } from './data-layout.ts';

/** How far a scheduler has come. All of it was durable. */
export interface SchedulerMarks {
  readonly clusterId: number;
  /** Where the latest reservation of timestamps began. Unlike the mark, which a close lowers, it never falls. */
  readonly reservationStartMs: number;
  /** Above the physical part of every timestamp that was given out. */
  readonly timestampMarkMs: number;
  /** Above every id that was given out. */
  readonly idMark: number;
}

const numberBytes = 8;

/** The bytes that a store keeps. */
export function encodeMarks({ clusterId, idMark, reservationStartMs, timestampMarkMs }: SchedulerMarks): Uint8Array {
  return Buffer.concat([clusterId, reservationStartMs, timestampMarkMs, idMark].map((value) => encodeNumber(value)));
}

/** Reads what a store has kept. @throws {SchedulerDataError} with code `schedulerDataCorrupted`. */
export function decodeMarks(bytes: Uint8Array): SchedulerMarks {
  const at = (position: number): number =>
    decodeNumber(bytes.subarray(position * numberBytes, (position + 1) * numberBytes), "the scheduler's marks");
  return { clusterId: at(0), reservationStartMs: at(1), timestampMarkMs: at(2), idMark: at(3) };
}
