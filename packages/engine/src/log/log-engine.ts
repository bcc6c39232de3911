import { walk } from '../byte-map.ts';
import { DiskWork } from '../disk-work.ts';
import type { Engine, KeyRange, WriteBatch, WriteOptions } from '../engine.ts';
import { EngineError } from '../engine-error.ts';
import { DamageError } from '../integrity/damage.ts';
import { toEngineError } from '../level-failure.ts';
import { TreeReader } from '../tree-reader.ts';
import { OperationBatch } from '../write-batch.ts';
import { type LogChange, RecordBuilder, replayRecord } from './log-format.ts';
import { recoverLog } from './log-recovery.ts';
import { type LogSizes, LogTail } from './log-tail.ts';
import { encodeWitness } from './log-witness.ts';
import { PlaceIndex } from './place-index.ts';
import { readValue } from './place-reader.ts';
import { RecordSamples } from './record-samples.ts';
import type { Place, Segment } from './segment.ts';
import type { LogDisk, SegmentFiles } from './segment-files.ts';
import type { SegmentWorker } from './segment-work.ts';

/** Bytes at which a record takes no further batch. */
const groupBytes = 4 * 1024 * 1024;
/** Bytes of an old segment's live data that are copied forward with one record. */
const movedBytes = 64 * 1024;

const defaultSizes: LogSizes = { segmentBytes: 32 * 1024 * 1024, extentBytes: 1024 * 1024 };

interface QueuedChange {
  readonly change: LogChange;
  readonly isBusy: boolean;
  readonly resolve: () => void;
  readonly reject: (error: EngineError) => void;
}

/**
 * An engine for raft logs: many small batches that have to be durable at once, and of which little is read again and
 * most is soon deleted. Batches are appended to segment files, one synced write for all that have queued up; an index
 * in memory knows where each value lies. A segment is used again once it holds no live data; live data in an old
 * segment are copied forward.
 *
 * Every write is durable when it is done, with `sync` or without. Rejected: LevelDB, whose log file grows with each
 * write, so that every sync also has to write the file's metadata.
 */
export class LogEngine extends TreeReader<Place> implements Engine {
  readonly diskWork: DiskWork = new DiskWork();
  readonly #files: SegmentFiles;
  readonly #index: PlaceIndex;
  readonly #segments: Segment[];
  readonly #sizes: LogSizes;
  readonly #tail: LogTail;
  readonly #samples = new RecordSamples();
  readonly #builder = new RecordBuilder();
  #nextSequence: number;
  #queued: QueuedChange[] = [];
  /** A step of `shrink` that waits for its turn between two records. It never rejects. */
  #step: (() => Promise<void>) | undefined;
  #running: Promise<void> | undefined;
  /** Whether the latest write has asked that its thread is not held up. That holds for deletions of ranges too. */
  #isThreadBusy = false;
  #isShrinking = false;
  #bytesSinceShrink = 0;
  #failure: EngineError | undefined;
  #isClosed = false;
  /** Readers that need the segments to stay. */
  #pins = 0;
  /** The live keys of the oldest segment, while they are being copied forward. */
  #moving: { readonly segment: Segment; readonly keys: Uint8Array[] } | undefined;

  /**
   * Opens the log on a disk, or begins one.
   *
   * @throws {EngineError} `engineLocked` or `engineIo`; a `DamageError` that names the damaged segments.
   */
  constructor(disk: LogDisk, sizes: Partial<LogSizes> = {}) {
    const index = new PlaceIndex();
    const tree = () => {
      this.#checkOpen();
      return index.tree;
    };
    super({ path: disk.path, tree, read: (place) => readValue(place, disk.path), pin: () => this.#keepSegments() });
    this.#index = index;
    this.#sizes = { ...defaultSizes, ...sizes };
    const files = disk.openFiles();
    this.#files = files;
    try {
      const { segments, nextSequence } = recoverLog(files, disk.path, index);
      this.#segments = segments;
      this.#nextSequence = nextSequence;
      this.#tail = new LogTail(files, segments, this.#sizes);
    } catch (error) {
      files.close();
      throw toEngineError(error, 'opening the log', disk.path ?? 'memory');
    }
  }

  batch(): WriteBatch {
    return new OperationBatch();
  }

  async write(batch: WriteBatch, { isBusy = false }: WriteOptions): Promise<void> {
    const consumed = OperationBatch.consume(batch);
    this.#checkOpen();
    this.#isThreadBusy = isBusy;
    if (consumed.count > 0) await this.#enqueue(consumed, isBusy);
    else {
      await this.#running;
      this.#checkFailure();
    }
  }

  async deleteRange(range: KeyRange): Promise<void> {
    this.#checkOpen();
    if (this.#index.hasKeysIn(range)) await this.#enqueue({ range }, this.#isThreadBusy);
  }

  async approximateSize(range: KeyRange): Promise<number> {
    this.#checkOpen();
    let bytes = 0;
    for (const [key, place] of walk(this.#index.tree, range)) bytes += key.length + place.length;
    return bytes;
  }

  findLoss(): EngineError | undefined {
    // A simulated disk loses no files.
    if (this.#isClosed || this.#files.findLoss === undefined) return undefined;
    const overwritten = this.#samples.findOverwritten(this.#segments);
    for (const segment of this.#segments) {
      const loss = this.#files.findLoss(segment.name, segment === overwritten);
      if (loss !== undefined) return loss;
    }
    return undefined;
  }

  /** Leaves the preparation and the removal of segment files to `worker`; with `undefined` the log does both itself again. */
  useSegmentWorker(worker: SegmentWorker | undefined): void {
    this.#tail.spares.worker = worker;
  }

  /**
   * Gives space back when little has been written since the last call, and the files are much larger than their live data: the live data
   * move to a new segment, and all other files are removed. Writes go on meanwhile. The log's owner calls this every few seconds.
   * With `isPressed` it does not matter how much has been written.
   *
   * @throws {EngineError} A failure to make room, as on a full disk, leaves the log usable.
   */
  async shrink(signal?: AbortSignal, { isPressed = false } = {}): Promise<void> {
    // A log that takes a minute or more to fill a segment gains nothing from whole files that are kept ready.
    const isQuiet = this.#bytesSinceShrink <= Math.max(this.#sizes.extentBytes, this.#sizes.segmentBytes / 8);
    this.#bytesSinceShrink = 0;
    if (!(isQuiet || isPressed) || this.#isShrinking || !this.#mayMove(signal)) return;
    if (this.#tail.isOversized(this.#index.liveBytes)) await this.#moveToNewFiles(signal);
  }

  /**
   * Shrinks the log whatever that gains, so that no file holds what was deleted before the call. Resolves with false if the call has to be
   * repeated, because a reader or `shrink` was in the way, or a file could not be removed.
   *
   * @throws {EngineError}
   */
  async purge(signal?: AbortSignal): Promise<boolean> {
    this.#checkOpen();
    this.#checkFailure();
    if (this.#isShrinking || !this.#mayMove(signal)) return false;
    this.#tail.spares.reuses = false;
    try {
      if (!(await this.#moveToNewFiles(signal))) return false;
      await this.#files.syncNames();
      return !this.#files.names().some((name) => name.endsWith('.spare'));
    } finally {
      this.#tail.spares.reuses = true;
    }
  }

  #mayMove(signal: AbortSignal | undefined): boolean {
    return !this.#isClosed && this.#failure === undefined && this.#pins === 0 && signal?.aborted !== true;
  }

  /** Moves the live data to a new segment, and removes the other files. Returns whether it has come to the end. */
  async #moveToNewFiles(signal: AbortSignal | undefined): Promise<boolean> {
    const mayGoOn = (): boolean => this.#mayMove(signal);
    this.#isShrinking = true;
    try {
      await this.#tail.removeSpares();
      if (!mayGoOn()) return false;
      const { number } = await this.#inTurn(async () => {
        // A log must not begin with an empty segment, so no segment is left behind without a record.
        await this.#writeMoved(0);
        return this.#tail.beginSmallSegment();
      });
      while (mayGoOn() && (this.#segments[0]?.number ?? number) < number) {
        await this.#inTurn(() => this.#writeMoved(number));
      }
      if (!mayGoOn()) return false;
      await this.#tail.removeSpares();
      return true;
    } catch (error) {
      throw toEngineError(error, 'shrinking the log', this.path ?? 'memory');
    } finally {
      this.#isShrinking = false;
    }
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await this.#running;
    await this.#tail.settled();
    this.#files.close();
  }

  #enqueue(change: LogChange, isBusy: boolean): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#queued.push({ change, isBusy, resolve, reject });
      this.#running ??= this.#run();
    });
  }

  #inTurn<Result>(step: () => Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.#step = () => step().then(resolve, reject);
      this.#running ??= this.#run();
    });
  }

  /** Never rejects: what fails is told to the writes of the group. */
  async #run(): Promise<void> {
    // Writes of one turn make one record; and the caller has to hold the promise before the loop can end.
    await Promise.resolve();
    while (this.#queued.length > 0 || this.#step !== undefined) {
      const step = this.#step;
      this.#step = undefined;
      if (step !== undefined) {
        const operation = this.diskWork.begin();
        await step();
        this.diskWork.end(operation);
      }
      if (this.#queued.length === 0) continue;
      const group = this.#takeGroup();
      const operation = this.diskWork.begin();
      try {
        this.#checkFailure();
        await this.#writeGroup(group);
        for (const { resolve } of group) resolve();
      } catch (thrown) {
        const error = this.#fail(thrown);
        for (const { reject } of group) reject(error);
      }
      this.diskWork.end(operation);
    }
    this.#running = undefined;
  }

  #fail(thrown: unknown): EngineError {
    const error = toEngineError(thrown, 'a write', this.path ?? 'memory');
    if (error.code !== 'engineFailed') this.#failure = error;
    return error;
  }

  #takeGroup(): QueuedChange[] {
    let bytes = 0;
    const beyond = this.#queued.findIndex(({ change }, position) => {
      bytes += change instanceof OperationBatch ? change.byteLength : 0;
      return position > 0 && bytes > groupBytes;
    });
    return this.#queued.splice(0, beyond < 0 ? this.#queued.length : beyond);
  }

  async #writeGroup(group: readonly QueuedChange[]): Promise<void> {
    const builder = this.#builder;
    const oldestNeeded = this.#oldestNeeded();
    builder.begin(oldestNeeded);
    // Before the group's own changes, which may concern the same keys.
    this.#moveOn();
    for (const { change } of group) builder.add(change);
    const segment = this.#tail.segmentFor(builder.length) ?? (await this.#tail.prepare(builder.length));
    this.#bytesSinceShrink += builder.length;
    const isBusy = group.some((queued) => queued.isBusy);
    await this.#append(segment, oldestNeeded, isBusy);
  }

  /** Writes a record of nothing but live data of the oldest segment, if that segment's number is below `before`. */
  async #writeMoved(before: number): Promise<void> {
    this.#checkFailure();
    const oldestNeeded = this.#oldestNeeded();
    const [oldest] = this.#segments;
    this.#builder.begin(oldestNeeded);
    let segment: Segment | undefined;
    try {
      if (oldest !== undefined && oldest.number < before) this.#move(oldest, this.#sizes.extentBytes / 4);
      segment = await this.#tail.prepare(this.#builder.length);
      await this.#append(segment, oldestNeeded, true);
    } catch (error) {
      this.#moving = undefined;
      // Without a segment no write has begun, and the log is as it was.
      throw segment !== undefined || error instanceof DamageError ? this.#fail(error) : error;
    }
  }

  /** Writes the builder's record. */
  async #append(segment: Segment, oldestNeeded: number, isBusy: boolean): Promise<void> {
    const record = this.#builder.finish(this.#nextSequence, segment.salt);
    const writing = segment.file.write(record, segment.end, isBusy);
    if (writing !== undefined) await writing;
    replayRecord(record, 0, record.length, this.#index.follow(segment, record, segment.end));
    this.#files.writeWitness?.(encodeWitness({ sequence: this.#nextSequence, segment: segment.number }));
    this.#samples.note(segment, record);
    segment.end += record.length;
    this.#nextSequence += 1;
    this.#retireBefore(oldestNeeded);
    this.#tail.lookAhead();
  }

  #oldestNeeded(): number {
    return (this.#segments.find(({ liveBytes }) => liveBytes > 0) ?? this.#segments.at(-1))?.number ?? 1;
  }

  /** A segment goes only after a durable record has said that it is not needed, or a start would miss it. */
  #retireBefore(number: number): void {
    while (this.#pins === 0 && (this.#segments[0]?.number ?? number) < number) this.#tail.retireOldest();
  }

  /** Copies some live data of the oldest segment into the record, while the segments together hold much dead data. */
  #moveOn(): void {
    const [oldest] = this.#segments;
    if (oldest === undefined || this.#segments.length < 3) return;
    if (this.#moving?.segment !== oldest) {
      const usedBytes = this.#segments.reduce((total, { end }) => total + end, 0);
      if (usedBytes < 2 * (this.#index.liveBytes + this.#sizes.segmentBytes)) return;
    }
    this.#move(oldest, movedBytes);
  }

  /** Copies about `maxBytes` of the oldest segment's live data into the record. */
  #move(oldest: Segment, maxBytes: number): void {
    if (oldest.liveBytes === 0) return;
    if (this.#moving?.segment !== oldest) this.#moving = { segment: oldest, keys: this.#index.keysIn(oldest) };
    const { keys } = this.#moving;
    for (let bytes = 0; bytes < maxBytes;) {
      const key = keys.pop();
      if (key === undefined) return;
      const place = this.#index.tree.get(key);
      if (place?.segment !== oldest) continue;
      this.#builder.put(key, readValue(place, this.path));
      bytes += key.length + place.length;
    }
  }

  #keepSegments(): () => void {
    this.#pins += 1;
    return () => {
      this.#pins -= 1;
    };
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new EngineError('engineClosed', 'the engine is closed', this.path);
  }

  /** Refuses writes after a failure: the disk's state is unknown, and records after a torn one would not be recovered. */
  #checkFailure(): void {
    if (this.#failure === undefined) return;
    if (this.#failure instanceof DamageError) throw this.#failure;
    const { message, cause } = this.#failure;
    throw new EngineError('engineFailed', `refused since an earlier write failed: ${message}`, undefined, { cause });
  }
}
