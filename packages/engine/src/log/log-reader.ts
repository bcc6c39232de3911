import { join } from 'node:path';
import type { Damage } from '../integrity/damage.ts';
import {
  decodeSegmentHeader,
  endOfRecord,
  findRecord,
  firstSequenceOf,
  isCutShort,
  isTorn,
  type LogTarget,
  oldestSegmentOf,
  recordsStart,
  replayRecord,
} from './log-format.ts';
import type { Witness } from './log-witness.ts';
import { segmentName } from './segment.ts';

/** A segment that has been read up to the end of its last whole record. */
interface ReadSegment {
  readonly number: number;
  readonly salt: number;
  readonly bytes: Buffer;
  readonly end: number;
}

/** The damage of a segment. `path` is the log's directory, or `undefined` in memory. */
export function segmentDamage(path: string | undefined, number: number, reason: string): Damage {
  const name = segmentName(number);
  return { file: path === undefined ? name : join(path, name), reason, range: undefined };
}

/**
 * Reads a log's segments in order and finds their damage. Writes go out one at a time, each synced before the next begins, so a power
 * cut can have torn the last record alone. That record was never acknowledged, and is left out. Anything else that is missing or has
 * changed is damage.
 */
export class LogReader {
  readonly #path: string | undefined;
  readonly #witness: Witness | undefined;
  /** The first damage of each segment, by the segment's number. */
  readonly #damage = new Map<number, Damage>();
  #firstNumber: number | undefined;
  #lastNumber = 0;
  /** `undefined` before the first record, and behind damage. */
  #next: number | undefined;
  /** The segment before, until it is known that no record is missing at its end. */
  #previous: ReadSegment | undefined;
  /** The oldest segment with live data, as the last record names it. */
  #oldestNeeded: number | undefined;

  constructor(path: string | undefined, witness: Witness | undefined) {
    this.#path = path;
    this.#witness = witness;
  }

  /** The sequence number of the next record that is written. */
  get nextSequence(): number {
    return this.#next ?? 1;
  }

  /** Tells `target` the operations of a segment's records. Returns where the records end. */
  read(number: number, bytes: Buffer, target: LogTarget): number {
    if (this.#firstNumber !== undefined && number !== this.#lastNumber + 1) this.#reportMissing(this.#lastNumber + 1);
    this.#firstNumber ??= number;
    this.#lastNumber = number;
    const header = decodeSegmentHeader(bytes);
    if (header?.number !== number) {
      this.#report(number, 'it does not begin with its header');
      return recordsStart;
    }
    const { salt } = header;
    this.#checkBeginning(number, firstSequenceOf(bytes, salt));
    let position = recordsStart;
    while (this.#next !== undefined) {
      const end = endOfRecord(bytes, position, this.#next, salt);
      if (end === undefined) break;
      replayRecord(bytes, position, end, target);
      this.#oldestNeeded = oldestSegmentOf(bytes, position);
      position = end;
      this.#next += 1;
    }
    this.#previous = { number, salt, bytes, end: position };
    return position;
  }

  /** All damage of the log, once every segment has been read. */
  finish(): Damage[] {
    this.#checkEnd();
    if (this.#damage.size === 0) this.#checkWitness();
    const needed = this.#oldestNeeded;
    if (needed !== undefined && needed < (this.#firstNumber ?? 0)) this.#reportMissing(needed);
    return [...this.#damage.values()];
  }

  /** `first` is the sequence number of the record with which the segment begins, if that record is whole. */
  #checkBeginning(number: number, first: number | undefined): void {
    if (number === 1) this.#next = 1;
    else if (first !== undefined) {
      if (this.#next !== undefined && first !== this.#next) {
        this.#report(number - 1, `it lacks record ${this.#next}, and the next segment begins with record ${first}`);
      }
      this.#next = first;
    } else if (number !== this.#firstNumber) this.#checkEnd();
    // The segment with the last record is never given up, so a log cannot begin with an empty segment.
    else if (this.#witness?.segment === number - 1) this.#reportMissing(number - 1);
    else this.#report(number, 'it lacks its first record');
  }

  /** Behind the records of a segment that no later record follows there may be a torn record, and nothing else. */
  #checkEnd(): void {
    const next = this.#next;
    if (this.#previous === undefined || next === undefined) return;
    const { number, salt, bytes, end } = this.#previous;
    const later = findRecord(bytes, end, next, salt);
    if (later !== undefined) this.#report(number, `record ${next} at byte ${end} is lost, but record ${later} follows`);
    else if (isCutShort(bytes, end)) this.#report(number, `it is cut short at byte ${bytes.length}`);
    else if (!isTorn(bytes, end)) this.#report(number, `the record at byte ${end} does not match its checksum`);
  }

  #checkWitness(): void {
    const witness = this.#witness;
    const next = this.nextSequence;
    if (witness === undefined || witness.sequence < next) return;
    if (witness.segment > this.#lastNumber) this.#reportMissing(witness.segment);
    else this.#report(witness.segment, `it lacks record ${next}, although record ${witness.sequence} was synced`);
  }

  #reportMissing(number: number): void {
    this.#report(number, 'the file is missing');
  }

  #report(number: number, reason: string): void {
    if (!this.#damage.has(number)) this.#damage.set(number, segmentDamage(this.#path, number, reason));
    this.#next = undefined;
    this.#previous = undefined;
  }
}
