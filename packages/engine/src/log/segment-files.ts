import type { EngineError } from '../engine-error.ts';

/**
 * A file of a log. Reads are small and come from what was written lately; a write is durable when it is done, and never
 * changes the file's neighbours in the same sector.
 */
export interface SegmentFile {
  readonly size: number;
  /** `length` bytes from `position` on, or as many as there are. */
  readSync(position: number, length: number): Uint8Array;
  /**
   * Writes and syncs. Answers with nothing when that is done already, as a quick disk does, else with a promise; the caller
   * leaves the bytes alone until then. `isBusy` is that of `WriteOptions`.
   */
  write(bytes: Uint8Array, position: number, isBusy?: boolean): Promise<void> | undefined;
  /** As `write` with `isBusy`, for the zeros that records will overwrite: in writes of `zerosPerWrite`, with one sync for all. */
  fill?(bytes: Uint8Array, position: number): Promise<void>;
}

/** The files of one log, which its owner has to itself. Names are durable after `syncNames`, in whatever order before it. */
export interface SegmentFiles {
  names(): readonly string[];
  open(name: string): SegmentFile;
  create(name: string): SegmentFile;
  rename(from: string, to: string): void;
  remove(name: string): void;
  /** As `remove`, without blocking the calling thread. The caller does not use the name again before the promise has settled. */
  removeInPool?(name: string): Promise<void>;
  /** Closes a file, so that the thread which removes it does the slow freeing of its blocks. */
  release?(name: string): void;
  syncNames(): Promise<void>;
  /** As `Engine.findLoss`, for one open file, which is lost anyway if its log has found it overwritten. */
  findLoss?(name: string, isOverwritten: boolean): EngineError | undefined;
  /** A number that no one outside can foresee. */
  newSalt(): number;
  /** The contents of the witness (`log-witness.ts`); `undefined` when they cannot be read. */
  readWitness?(): Uint8Array | undefined;
  /** Overwrites the witness, without a sync. It never fails: a log works without a witness. */
  writeWitness?(bytes: Uint8Array): void;
  close(): void;
}

/** Where a log lives: a directory, or a simulated disk. */
export interface LogDisk {
  /** The directory; `undefined` in memory. */
  readonly path: string | undefined;
  /** Takes the disk for one log. @throws {EngineError} with code `engineLocked`, `engineNotFound` or `engineIo`. */
  openFiles(): SegmentFiles;
}
