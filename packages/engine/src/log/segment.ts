import type { SegmentFile } from './segment-files.ts';

/** One segment of a log that is open. */
export interface Segment {
  readonly number: number;
  readonly salt: number;
  readonly file: SegmentFile;
  name: string;
  /** Where its records end. */
  end: number;
  /** Up to where the file is known to hold zeros behind the records; 0 where nobody has looked since the log was opened. */
  zeroedTo: number;
  /** Bytes of live keys and values in this segment. */
  liveBytes: number;
}

/** Where the value of a key lies. */
export interface Place {
  readonly segment: Segment;
  readonly position: number;
  readonly length: number;
  /** The `valueChecksum` of the value as it was written. */
  readonly checksum: number;
}

const pattern = /^(\d{16})\.log$/;

/** The name of a segment's file; it has it once its header is durable. */
export function segmentName(number: number): string {
  return `${String(number).padStart(16, '0')}.log`;
}

/** The numbers of the segments among some files, in order. */
export function segmentNumbers(names: readonly string[]): number[] {
  return names
    .flatMap((name) => pattern.exec(name)?.[1] ?? [])
    .map(Number)
    .sort((a, b) => a - b);
}
