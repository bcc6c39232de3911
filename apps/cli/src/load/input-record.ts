import type { RecordLine } from './record-line.ts';

/** An entry of an input: a record, a blank line or a malformed line. */
export interface InputRecord {
  /** The line that it ends in; 1 for the first one of the input. */
  readonly number: number;
  /** Offset in bytes of the first byte after it. */
  readonly endOffset: number;
  readonly content: RecordLine;
}
