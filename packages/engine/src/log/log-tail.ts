import { encodeSegmentHeader, recordsStart, sectorBytes } from './log-format.ts';
import { type Segment, segmentName } from './segment.ts';
import type { SegmentFile, SegmentFiles } from './segment-files.ts';
import { zerosPerSync } from './segment-work.ts';
import { type SpareFile, SpareFiles } from './spare-files.ts';

/** Sizes of a log. */
export interface LogSizes {
  /** A segment takes no further record once it has so many bytes. */
  readonly segmentBytes: number;
  /** How many zeros are written ahead of the records at once. */
  readonly extentBytes: number;
}

const zeros = Buffer.alloc(zerosPerSync);

/**
 * The end of a log: the segment that takes records, the next one, which is made ready in good time, and files to be used again.
 *
 * A record is written over zeros that are durable, in a file that has had its length and its blocks before: so its sync has no
 * metadata to write, and a power cut in the middle shows by a sector that is still zero.
 */
export class LogTail {
  readonly spares: SpareFiles;
  readonly #files: SegmentFiles;
  readonly #sizes: LogSizes;
  readonly #segments: Segment[];
  #next: Promise<Segment> | undefined;
  /** The segment for whose successor a file has been ordered. */
  #orderedBy: Segment | undefined;
  #zeroing: Promise<void> | undefined;
  #retiring: Promise<void> = Promise.resolve();

  /** `segments` are those that there are; it is kept up to date. */
  constructor(files: SegmentFiles, segments: Segment[], sizes: LogSizes) {
    this.#files = files;
    this.#segments = segments;
    this.#sizes = sizes;
    this.spares = new SpareFiles(files, sizes.segmentBytes / 2);
    // A process that adds little to a segment may be a short run, whose close must not wait for a whole file of zeros.
    const found = segments.at(-1);
    if (found !== undefined && found.end > sizes.segmentBytes / 4) this.#orderedBy = found;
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
      last = await (this.#next ?? this.#makeSegment(this.spares.take()));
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
    if (isFilling && this.#orderedBy !== last) {
      this.#orderedBy = last;
      this.spares.prepare(segmentBytes + extentBytes);
    }
    // A file that is prepared too late serves the segment after the next.
    const isNearlyFull = last.end > segmentBytes - 2 * extentBytes;
    if (isFilling && this.#next === undefined && (isNearlyFull || !this.spares.isPreparing)) {
      const next = this.#makeSegment(this.spares.take());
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
      await Promise.allSettled([this.#zeroing]);
      const name = `${segment.name}.spare`;
      this.#files.rename(segment.name, name);
      await this.#files.syncNames();
      this.spares.add(name, segment.file);
    });
    // What stays is read again at the next start, and changes nothing: it is older than what replaced it.
    this.#retiring.catch(() => {});
  }

  /** Whether the files are so much larger than `liveBytes` that a new beginning would give space back for good. */
  isOversized(liveBytes: number): boolean {
    const { extentBytes, segmentBytes } = this.#sizes;
    // Live data that fill a good part of a segment soon have a whole file prepared behind them again.
    const slack = liveBytes < segmentBytes / 8 ? 4 * extentBytes : 2 * (segmentBytes + extentBytes);
    return this.#segments.reduce((total, { file }) => total + file.size, this.spares.bytes) > 2 * liveBytes + slack;
  }

  /** Removes the files of all retired segments. */
  async removeSpares(): Promise<void> {
    await this.#retiring;
    await this.spares.removeAll();
  }

  /** Ends the last segment early, and begins the next in a new file. No record may be written meanwhile. */
  async beginSmallSegment(): Promise<Segment> {
    const unused = await this.#next?.catch(() => undefined);
    if (unused !== undefined) {
      const name = `${unused.name}.unused.spare`;
      this.#files.rename(unused.name, name);
      this.#next = undefined;
      // The file may be overwritten or removed only once it is no segment for good.
      await this.#files.syncNames();
      this.spares.add(name, unused.file);
    }
    const segment = await this.#makeSegment(undefined);
    this.#segments.push(segment);
    return segment;
  }

  /** Resolves when nothing is under way in the background. */
  async settled(): Promise<void> {
    await Promise.allSettled([this.#next, this.#zeroing, this.#retiring]);
    await this.spares.settled();
  }

  async #makeSegment(spare: SpareFile | undefined): Promise<Segment> {
    const last = this.#segments.at(-1);
    const number = last === undefined ? 1 : last.number + 1;
    const salt = this.#files.newSalt();
    const temporary = spare?.name ?? `${segmentName(number)}.${salt}.new`;
    const file = spare?.file ?? this.#files.create(temporary);
    const zeroedTo = Math.max(spare?.zeroedTo ?? 0, this.#sizes.extentBytes);
    const bytes = Buffer.alloc(spare?.zeroedTo === zeroedTo ? sectorBytes : zeroedTo);
    encodeSegmentHeader({ number, salt }).copy(bytes);
    try {
      await fill(file, bytes, 0);
    } catch (error) {
      this.spares.add(temporary, file);
      throw error;
    }
    // The name makes it a segment, so it comes last and is durable before the first record.
    const name = segmentName(number);
    this.#files.rename(temporary, name);
    await this.#files.syncNames();
    return { number, salt, file, name, end: recordsStart, zeroedTo, liveBytes: 0 };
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
      await fill(segment.file, zeros.subarray(0, Math.min(zeros.length, to - at)), at);
    }
    segment.zeroedTo = to;
  }
}

function fill(file: SegmentFile, bytes: Uint8Array, position: number): Promise<void> | undefined {
  return file.fill?.(bytes, position) ?? file.write(bytes, position, true);
}

/** Whether zeros are there for the record, and for the beginning of the one behind it, which has to read as none. */
function hasZeros({ end, zeroedTo }: Segment, bytes: number): boolean {
  return end + bytes + sectorBytes <= zeroedTo;
}
