import type { RecordLine } from './record-line.ts';

/** An entry of an input: a record, a blank line or a malformed line. */
export interface InputRecord {
  /** The line that it ends in; 1 for the first one of the input. */
  readonly number: number;
  /** The line that it begins in, if that may be an earlier one. */
  readonly firstLine?: number;
  /** Offset in bytes of the first byte after it. */
  readonly endOffset: number;
  readonly content: RecordLine;
}

/** The lines from `first` to `last`. */
export interface LineRange {
  readonly first: number;
  readonly last: number;
}

/** `line 7`, or `lines 7 to 9`. */
export function linesText({ first, last }: LineRange): string {
  return first === last ? `line ${last}` : `lines ${first} to ${last}`;
}
