import { Buffer } from 'node:buffer';
import { DamageError } from '../integrity/damage.ts';
import { decodeSegmentHeader, recordsStart } from './log-format.ts';
import { LogReader } from './log-reader.ts';
import { decodeWitness } from './log-witness.ts';
import type { PlaceIndex } from './place-index.ts';
import { type Segment, segmentName, segmentNumbers } from './segment.ts';
import type { SegmentFiles } from './segment-files.ts';

/** The contents of a log's files. */
export interface RecoveredLog {
  /** In order. */
  readonly segments: Segment[];
  /** The sequence number that comes next. */
  readonly nextSequence: number;
}

/**
 * Reads a log's segments in order into `index`.
 *
 * @throws {DamageError} naming the damaged segments.
 */
export function recoverLog(files: SegmentFiles, path: string | undefined, index: PlaceIndex): RecoveredLog {
  const reader = new LogReader(path, decodeWitness(files.readWitness?.()));
  const segments = segmentNumbers(files.names()).map((number) => {
    const name = segmentName(number);
    const file = files.open(name);
    const content = file.readSync(0, file.size);
    const bytes = Buffer.from(content.buffer, content.byteOffset, content.byteLength);
    const salt = decodeSegmentHeader(bytes)?.salt ?? 0;
    const segment: Segment = { number, salt, file, name, end: recordsStart, zeroedTo: 0, liveBytes: 0 };
    segment.end = reader.read(number, bytes, index.follow(segment, bytes));
    return segment;
  });
  const damage = reader.finish();
  if (damage.length > 0) throw new DamageError(damage, path);
  return { segments, nextSequence: reader.nextSequence };
}
