import type { Page, PageOptions } from './level-page.ts';

/** Operations that are written together. */
export interface LevelBatch {
  readonly length: number;
  put(key: Uint8Array, value: Uint8Array): unknown;
  del(key: Uint8Array): unknown;
  write(options: { readonly sync: boolean }): Promise<void>;
}

/**
 * The methods of a LevelDB database that an engine uses. `CheckedLevel` has them, and so has the simulated twin.
 *
 * `getMany` and `readPage` hold a snapshot of LevelDB, from the call until the promise is settled; `getSync` holds none.
 */
export interface Level {
  /** Its directory; `undefined` on a simulated disk. */
  readonly location: string | undefined;
  getSync(key: Uint8Array): Uint8Array | undefined;
  getMany(keys: Uint8Array[]): Promise<(Uint8Array | undefined)[]>;
  readPage(options: PageOptions, size: number): Promise<Page>;
  batch(): LevelBatch;
  approximateSize(start: Uint8Array, end: Uint8Array): Promise<number>;
  /** Writes the memory table to a file, then merges the tables of the range, both ends included, down to its lowest level. */
  compactRange(start: Uint8Array, end: Uint8Array): Promise<void>;
  close(): Promise<void>;
}

/** What LevelDB's own sync leaves undone. The engine does it through the database's files. */
export interface LevelFiles {
  /**
   * Syncs the log files before the current one. LevelDB syncs its current log file only, and leaves a full one un-synced until it has
   * written that file's data to a table.
   */
  syncOlderLogs(): Promise<void>;
  /** To be called after a synced write. Present where LevelDB's sync leaves the data in the disk's cache. */
  readonly flushDiskCache?: (() => Promise<void>) | undefined;
  /** To be called after each write, with its bytes. */
  readonly noteWritten?: ((bytes: number) => void) | undefined;
  /** To be called when every write so far is durable, before the writers hear of that. Present on a real disk. */
  readonly noteSynced?: (() => Promise<void>) | undefined;
}
