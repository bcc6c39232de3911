import { encodeSegmentHeader, recordsStart, sectorBytes } from './log-format.ts';
import { type Segment, segmentName } from './segment.ts';
import type { SegmentFile, SegmentFiles } from './segment-files.ts';

/** Sizes of a log. */
export interface LogSizes {
  /** A segment takes no further record once it has so many bytes. */
  readonly segmentBytes: number;
  /** How many zeros are written ahead of the records at once. */
  readonly extentBytes: number;
}

/** The most files of retired segments that are kept for reuse. */
const maxSpares = 2;
/** The most zeros that go out in one write, so that records need not wait long behind them. */
const zeros = Buffer.alloc(1024 * 1024);

interface SpareFile {
  readonly name: string;
  readonly file: SegmentFile;
}

/**
 * The end of a log: the segment that takes records, the next one, which is made ready in good time, and files to be used again.
 *
 * A record is written over zeros that are durable, in a file that has had its length and its blocks before: so its sync has no
 * metadata to write, and a power cut in the middle shows by a sector that is still zero.
 */
export class LogTail {
  readonly #files: SegmentFiles;
  readonly #sizes: LogSizes;
  readonly #segments: Segment[];
  readonly #spares: SpareFile[];
  #next: Promise<Segment> | undefined;
  #zeroing: Promise<void> | undefined;
  #retiring: Promise<void> = Promise.resolve();

  /** `segments` are those that there are; it is kept up to date. */
  constructor(files: SegmentFiles, segments: Segment[], sizes: LogSizes) {
    this.#files = files;
    this.#segments = segments;
    this.#sizes = sizes;
    // What was being made ready, or had served, when the process ended.
    const leftovers = files.names().filter((name) => name.endsWith('.spare') || name.endsWith('.new'));
    this.#spares = leftovers.map((name) => ({ name, file: files.open(name) }));
  }

  /** The segment for a record of so many bytes, if it can be written there at once. */
  segmentFor(bytes: number): Segment | undefined {
    const last = this.#segments.at(-1);
    const isReady = last !== undefined && last.end < this.#sizes.segmentBytes && hasZeros(last, bytes);
    return isReady ? last : undefined;
  }

  /** Makes room for a record of so many bytes. */
  async prepare(bytes: number): Promise<Segment> {
    let last = this.#segments.at(-1);
    if (last === undefined || last.end >= this.#sizes.segmentBytes) {
      last = await (this.#next ?? this.#makeSegment());
      this.#next = undefined;
      this.#segments.push(last);
    }
    while (!hasZeros(last, bytes)) await this.#zeroAhead(last, bytes);
    return last;
  }

  /** Prepares space for the next records in the background. A failure is left to `prepare`, which meets it again. */
  lookAhead(): void {
    const last = this.#segments.at(-1);
    if (last === undefined) return;
    const { extentBytes, segmentBytes } = this.#sizes;
    const isFilling = last.end > segmentBytes / 2;
    if (isFilling && this.#next === undefined) {
      const next = this.#makeSegment();
      this.#next = next;
      next.catch(() => {
        if (this.#next === next) this.#next = undefined;
      });
    }
    if (last.end < segmentBytes && last.zeroedTo - last.end < extentBytes / 2) {
      this.#zeroAhead(last, 0).catch(() => {});
    }
  }

  /**
   * Gives up the oldest segment. The next is given up only once this one is gone for good: one that came back alone would
   * bring back what later ones have deleted.
   */
  retireOldest(): void {
    const segment = this.#segments.shift();
    if (segment === undefined) return;
    this.#retiring = this.#retiring.then(async () => {
      const isSpare = this.#spares.length < maxSpares;
      const name = `${segment.name}.spare`;
      if (isSpare) this.#files.rename(segment.name, name);
      else this.#files.remove(segment.name);
      await this.#files.syncNames();
      if (isSpare) this.#spares.push({ name, file: segment.file });
    });
    // What stays is read again at the next start, and changes nothing: it is older than what replaced it.
    this.#retiring.catch(() => {});
  }

  /** Resolves when nothing is under way in the background. */
  async settled(): Promise<void> {
    await Promise.allSettled([this.#next, this.#zeroing, this.#retiring]);
  }

  async #makeSegment(): Promise<Segment> {
    const last = this.#segments.at(-1);
    const number = last === undefined ? 1 : last.number + 1;
    const salt = this.#files.newSalt();
    const spare = this.#spares.pop();
    const temporary = spare?.name ?? `${segmentName(number)}.new`;
    const file = spare?.file ?? this.#files.create(temporary);
    const bytes = Buffer.alloc(this.#sizes.extentBytes);
    encodeSegmentHeader({ number, salt }).copy(bytes);
    await file.write(bytes, 0);
    // The name makes it a segment, so it comes last and is durable before the first record.
    const name = segmentName(number);
    this.#files.rename(temporary, name);
    await this.#files.syncNames();
    return { number, salt, file, name, end: recordsStart, zeroedTo: bytes.length, liveBytes: 0 };
  }

  /** Writes an extent of zeros behind the last one, or as many as a record needs. */
  #zeroAhead(segment: Segment, recordBytes: number): Promise<void> {
    this.#zeroing ??= this.#writeZeros(segment, recordBytes).finally(() => {
      this.#zeroing = undefined;
    });
    return this.#zeroing;
  }

  async #writeZeros(segment: Segment, recordBytes: number): Promise<void> {
    // The process before may have ended between naming this segment and syncing the name.
    if (segment.zeroedTo === 0) await this.#files.syncNames();
    // After a start nobody knows how far an interrupted write has come.
    const from = Math.max(segment.end, segment.zeroedTo);
    const to = Math.max(from + this.#sizes.extentBytes, segment.end + recordBytes + sectorBytes);
    for (let at = from; at < to; at += zeros.length) {
      await segment.file.write(zeros.subarray(0, Math.min(zeros.length, to - at)), at);
    }
    segment.zeroedTo = to;
  }
}

/** Whether zeros are there for the record, and for the beginning of the one behind it, which has to read as none. */
function hasZeros({ end, zeroedTo }: Segment, bytes: number): boolean {
  return end + bytes + sectorBytes <= zeroedTo;
}
