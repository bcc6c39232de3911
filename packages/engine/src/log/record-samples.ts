// A copy that is written over a log's files leaves them their names, and takes the records that were written since the copy was made. The log
// would go on behind that gap, and no opening could pass it. So it looks now and then whether two of its records are still there: the last
// before the previous look, and the first after it. A gap that lies wholly between two looks goes unnoticed.
import type { Segment } from './segment.ts';

/** A record, known by its checksum. */
interface Sample {
  readonly segment: Segment;
  readonly position: number;
  readonly checksum: number;
}

const checksumOf = (record: Uint8Array): number | undefined =>
  record.length < 4 ? undefined : Buffer.from(record.buffer, record.byteOffset, 4).readUInt32BE();

/** The records by which a log notices that its files were overwritten. */
export class RecordSamples {
  #lastBeforeLook: Sample | undefined;
  #firstAfterLook: Sample | undefined;
  #last: Sample | undefined;

  /** Notes a record that was written at the end of a segment. */
  note(segment: Segment, record: Uint8Array): void {
    this.#last = { segment, position: segment.end, checksum: checksumOf(record) as number };
    this.#firstAfterLook ??= this.#last;
  }

  /** The one of the live segments that lacks a record. Once there is one, every later look finds it too. */
  findOverwritten(segments: readonly Segment[]): Segment | undefined {
    const samples = [this.#lastBeforeLook, this.#firstAfterLook];
    const lost = samples.find((sample) => sample && segments.includes(sample.segment) && isGone(sample));
    if (lost === undefined) [this.#lastBeforeLook, this.#firstAfterLook] = [this.#last, undefined];
    return lost?.segment;
  }
}

/** A read that fails proves nothing. */
function isGone({ checksum, position, segment }: Sample): boolean {
  try {
    return checksumOf(segment.file.readSync(position, 4)) !== checksum;
  } catch {
    return false;
  }
}
