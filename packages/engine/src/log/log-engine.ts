import { walk } from '../byte-map.ts';
import type {
  Engine,
  EngineReader,
  EngineSnapshot,
  IterateOptions,
  KeyRange,
  KeyValue,
  ScanOptions,
  WriteBatch,
  WriteOptions,
} from '../engine.ts';
import { checkKey, EngineError } from '../engine-error.ts';
import { DamageError } from '../integrity/damage.ts';
import { toEngineError } from '../level-failure.ts';
import { OperationBatch } from '../write-batch.ts';
import { type LogChange, RecordBuilder, replayRecord, valueChecksum } from './log-format.ts';
import { segmentDamage } from './log-reader.ts';
import { recoverLog } from './log-recovery.ts';
import { type LogSizes, LogTail } from './log-tail.ts';
import { encodeWitness } from './log-witness.ts';
import { PlaceIndex, type PlaceTree } from './place-index.ts';
import type { Place, Segment } from './segment.ts';
import type { LogDisk, SegmentFiles } from './segment-files.ts';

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

/** Reads through an index, either the live one or a frozen clone. */
class PlaceReader implements EngineReader {
  readonly path: string | undefined;
  readonly #tree: () => PlaceTree;
  readonly #pin: () => () => void;

  /** `tree` gives the index, and throws when it can no longer be read; `pin` keeps its segments until its answer is called. */
  constructor(path: string | undefined, tree: () => PlaceTree, pin: () => () => void) {
    this.path = path;
    this.#tree = tree;
    this.#pin = pin;
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    checkKey(key);
    const place = this.#tree().get(key);
    return place === undefined ? undefined : readValue(place, this.path);
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return this.getSync(key);
  }

  async scan(options: ScanOptions): Promise<KeyValue[]> {
    const { limit = Number.POSITIVE_INFINITY, maxBytes = Number.POSITIVE_INFINITY } = options;
    const pairs: KeyValue[] = [];
    let bytes = 0;
    if (limit < 1) return pairs;
    for (const [key, place] of walk(this.#tree(), options)) {
      pairs.push({ key, value: readValue(place, this.path) });
      bytes += key.length + place.length;
      if (pairs.length >= limit || bytes >= maxBytes) break;
    }
    return pairs;
  }

  async *iterate(options: IterateOptions, batchSize = 256): AsyncIterable<KeyValue[]> {
    const release = this.#pin();
    try {
      let batch: KeyValue[] = [];
      for (const [key, place] of walk(this.#tree().clone(), options)) {
        batch.push({ key, value: readValue(place, this.path) });
        if (batch.length < batchSize) continue;
        yield batch;
        this.#tree();
        batch = [];
      }
      if (batch.length > 0) yield batch;
    } finally {
      release();
    }
  }
}

/** @throws {DamageError} when the value has changed on the disk since the log was opened. */
function readValue({ segment, position, length, checksum }: Place, path: string | undefined): Uint8Array {
  if (length === 0) return new Uint8Array(0);
  try {
    const value = segment.file.readSync(position, length);
    if (valueChecksum(value) === checksum) return value;
  } catch (error) {
    throw toEngineError(error, 'reading the log', path ?? 'memory');
  }
  const reason = `the value at byte ${position} does not match its checksum`;
  throw new DamageError([segmentDamage(path, segment.number, reason)], path);
}

class LogSnapshot extends PlaceReader implements EngineSnapshot {
  readonly #close: () => void;

  constructor(path: string | undefined, tree: PlaceTree, check: () => void, release: () => void) {
    let isClosed = false;
    const read = (): PlaceTree => {
      if (isClosed) throw new EngineError('snapshotClosed', 'the snapshot is closed');
      check();
      return tree;
    };
    super(path, read, () => () => {});
    this.#close = () => {
      if (!isClosed) release();
      isClosed = true;
    };
  }

  async close(): Promise<void> {
    this.#close();
  }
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
export class LogEngine extends PlaceReader implements Engine {
  readonly #files: SegmentFiles;
  readonly #index: PlaceIndex;
  readonly #segments: Segment[];
  readonly #sizes: LogSizes;
  readonly #tail: LogTail;
  readonly #builder = new RecordBuilder();
  #nextSequence: number;
  #queued: QueuedChange[] = [];
  #running: Promise<void> | undefined;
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
    const pin = () => this.#keepSegments();
    const tree = (): PlaceTree => {
      this.#checkOpen();
      return index.tree;
    };
    super(disk.path, tree, pin);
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
    const claimed = OperationBatch.claim(batch);
    this.#checkOpen();
    if (claimed.count > 0) await this.#enqueue(claimed, isBusy);
    else {
      await this.#running;
      this.#checkFailure();
    }
  }

  async deleteRange(range: KeyRange): Promise<void> {
    this.#checkOpen();
    if (this.#index.keysOf(range).length > 0) await this.#enqueue({ range }, false);
  }

  snapshot(): EngineSnapshot {
    this.#checkOpen();
    return new LogSnapshot(this.path, this.#index.tree.clone(), () => this.#checkOpen(), this.#keepSegments());
  }

  async approximateSize(range: KeyRange): Promise<number> {
    this.#checkOpen();
    let bytes = 0;
    for (const [key, place] of walk(this.#index.tree, range)) bytes += key.length + place.length;
    return bytes;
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

  /** Never rejects: what fails is told to the writes of the group. */
  async #run(): Promise<void> {
    // Writes of one turn make one record; and the caller has to hold the promise before the loop can end.
    await Promise.resolve();
    while (this.#queued.length > 0) {
      const group = this.#takeGroup();
      try {
        this.#checkFailure();
        await this.#writeGroup(group);
        for (const { resolve } of group) resolve();
      } catch (thrown) {
        const error = toEngineError(thrown, 'a write', this.path ?? 'memory');
        if (error.code !== 'engineFailed') this.#failure = error;
        for (const { reject } of group) reject(error);
      }
    }
    this.#running = undefined;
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
    const record = builder.finish(this.#nextSequence, segment.salt);
    const isBusy = group.some((queued) => queued.isBusy);
    const writing = segment.file.write(record, segment.end, isBusy);
    if (writing !== undefined) await writing;
    replayRecord(record, 0, record.length, this.#index.follow(segment, record, segment.end));
    this.#files.writeWitness?.(encodeWitness({ sequence: this.#nextSequence, segment: segment.number }));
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
      this.#moving = { segment: oldest, keys: this.#index.keysIn(oldest) };
    }
    const { keys } = this.#moving;
    for (let bytes = 0; bytes < movedBytes; ) {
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
    let isReleased = false;
    return () => {
      if (!isReleased) this.#pins -= 1;
      isReleased = true;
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
