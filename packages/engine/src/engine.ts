import type { DiskWork } from './disk-work.ts';
import type { EngineError } from './engine-error.ts';
import type { WriteFlow } from './flow/write-flow.ts';
import type { Integrity } from './integrity/integrity.ts';
import type { KeyRange } from './key-range.ts';
import type { Space } from './reclaim/space.ts';

export type { KeyRange };

/** A key with its value. Both are owned by whoever receives them. */
export interface KeyValue {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** How much of a range a scan returns, and from which side. */
export interface ScanOptions extends KeyRange {
  /** The most pairs, at least 1. */
  readonly limit?: number | undefined;
  /** Stops after the pair with which keys and values together reach this many bytes. */
  readonly maxBytes?: number | undefined;
  readonly reverse?: boolean | undefined;
}

/** Which pairs an iteration passes, and from which side. */
export interface IterateOptions extends KeyRange {
  readonly reverse?: boolean | undefined;
  /** Lets later arrays show later writes. An engine then spares those writes the work of keeping what they replace. */
  readonly mayChange?: boolean | undefined;
}

/**
 * Reads keys in byte order. An absent key is `undefined`; an empty value is a value. Returned bytes belong to the caller.
 * They may be a `Buffer`, whose `slice` shares its memory.
 */
export interface EngineReader {
  /** Where the database lives, so that a worker thread can open it too; `undefined` in memory. */
  readonly path: string | undefined;
  getSync(key: Uint8Array): Uint8Array | undefined;
  get(key: Uint8Array): Promise<Uint8Array | undefined>;
  /** Pairs of the range in order, as one array. */
  scan(options: ScanOptions): Promise<KeyValue[]>;
  /**
   * Pairs of the range in order, in non-empty arrays of up to `batchSize` (default 256), read on demand. Shows the engine
   * as it was when the first array was asked for.
   */
  iterate(options: IterateOptions, batchSize?: number): AsyncIterable<KeyValue[]>;
}

/** A view of the engine as it was when the snapshot was taken. Must be closed. */
export interface EngineSnapshot extends EngineReader {
  /** Roughly the memory taken by values that writes have replaced and that this snapshot keeps. Absent where none are kept. */
  readonly keptBytes?: number | undefined;
  close(): Promise<void>;
}

/** Puts and deletes that reach the engine together or not at all, in the order they were added. Used once. */
export interface WriteBatch {
  put(key: Uint8Array, value: Uint8Array): void;
  delete(key: Uint8Array): void;
  /** For whoever fills a large batch over many turns: indexes what was added so far, which the first read after the write would do all at once. */
  prepare?(): void;
  /** Operations added so far. */
  readonly count: number;
  /** Bytes of keys and values added so far. */
  readonly byteLength: number;
}

/**
 * When a write counts as done: `sync` waits until the write survives a power cut. A power cut never keeps a synced write, even one that
 * has not resolved yet, without every write before it through the same engine object. A write that is not synced survives the end of
 * the process but not a power cut, which need not take the latest writes alone: LevelDB starts a new log file every few megabytes
 * without syncing the one before. Writes that have to be lost in order, or not at all, are written with `sync`.
 */
export interface WriteOptions {
  readonly sync: boolean;
  /**
   * For a write that nobody waits for: until this resolves it may be held back, to reach the disk together with those after it. Every
   * reader sees the write at once all the same. A write without `due`, or the database being closed, ends the wait.
   */
  readonly due?: Promise<void> | undefined;
  /** Whether the caller's thread has other work, and so should not wait for the disk itself, however quick the disk is. */
  readonly isBusy?: boolean | undefined;
  /**
   * Marks background work, such as taking in a snapshot. The batch is written at once, but the database's flow controller may delay
   * the promise. The writes of `deleteRange`, and those of a thread that has joined another thread's database, are always bulk writes.
   */
  readonly isBulk?: boolean | undefined;
}

/**
 * An ordered key-value store of one database. Keys are non-empty byte strings.
 *
 * @throws {EngineError} with a stable `code` from every method when the storage fails.
 */
export interface Engine extends EngineReader {
  /** Absent where the engine does not verify its files, as in a thread that has joined another thread's database. */
  readonly integrity?: Integrity | undefined;
  /** Absent where the engine has no compactions, as in memory, and in a thread that has joined another thread's database. */
  readonly flow?: WriteFlow | undefined;
  /** Absent where deleted keys take no space, as in memory, and in a thread that has joined another thread's database. */
  readonly space?: Space | undefined;
  /** The writes and the asynchronous reads that wait for the disk. Absent in a thread that has joined another thread's database. */
  readonly diskWork?: DiskWork | undefined;
  /** Whether a read is under way on another thread. */
  readonly isReading?: boolean | undefined;
  /** Reads that the value cache has answered. Absent where there is no such cache. */
  readonly valueCacheHits?: number | undefined;
  /** As `get` for each key, in one round trip to another thread. Each value is of some moment of the call. */
  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]>;
  batch(): WriteBatch;
  /**
   * Applies a batch atomically; batches apply in the order of the calls on one engine object. An empty batch with `sync` still waits for earlier
   * writes to be durable. After a failure every later write fails with `engineFailed`: what reached the disk is unknown
   * until the engine is opened again.
   */
  write(batch: WriteBatch, options: WriteOptions): Promise<void>;
  /** Deletes every key of the range, un-synced. Not atomic: a crash may leave a part of it. */
  deleteRange(range: KeyRange): Promise<void>;
  /** `ranges` are all that the snapshot will be asked for (default: everything); less has to be kept for it then. */
  snapshot(ranges?: readonly KeyRange[]): EngineSnapshot;
  /** Bytes the range takes up on disk, roughly. */
  approximateSize(range: KeyRange): Promise<number>;
  /**
   * Returns an error with code `filesLost` if a file that the next opening needs was deleted, moved or replaced. Writes still succeed then,
   * and end with the process, so an owner asks about once a second. Absent where an engine has no files.
   */
  findLoss?(): EngineError | undefined;
  close(): Promise<void>;
}
