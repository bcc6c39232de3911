import type { Runtime } from '@flotilla/runtime';
import type { KeyRange } from '../key-range.ts';

/** The disk of a database, as its owner watches it. */
export interface WatchedDisk {
  /** Whether the owner refuses writes for lack of room. Space is then reclaimed at a much higher price. */
  readonly isFull: boolean;
  /** The free bytes as last measured, if they are known. */
  readonly availableBytes: number | undefined;
}

/** How a database gives space back in the background. */
export interface ReclaimOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'logger'>;
  readonly disk?: WatchedDisk | undefined;
  /** Stops the work. The slice that LevelDB is compacting is finished, and the rest is taken up after the next start. */
  readonly signal: AbortSignal;
}

/** Stats since the database was opened. */
export interface SpaceStats {
  /** An estimate of the bytes, before compression, that were deleted and whose range has not been compacted for it yet. */
  readonly deletedBytes: number;
  /** The slices that were compacted to give space back. */
  readonly compactions: number;
  /** The bytes by which those compactions have shrunk the database's files. */
  readonly reclaimedBytes: number;
  /** The bytes of the keys and values that the database has taken. */
  readonly writtenBytes?: number;
  /** The bytes of the tables that write buffers have become. */
  readonly flushedBytes?: number;
  /** The bytes of the tables that compactions have written, LevelDB's own included. */
  readonly rewrittenBytes?: number;
  /** The times that the write buffer was flushed before it was full. */
  readonly earlyFlushes?: number;
}

/** Gives the space of deleted keys back to the file system. */
export interface Space {
  readonly stats: SpaceStats;
  /** Begins to compact the ranges in which deletes have piled up. Not to be called again before the signal has aborted. */
  reclaim(options: ReclaimOptions): void;
  /**
   * Compacts ranges now, whatever that gains, and all other ranges in which deletes have piled up.
   *
   * @throws {EngineError} `diskFull` if the disk has no room for the new tables, and `engineClosed` unless `reclaim` is running.
   */
  compact(ranges: readonly KeyRange[], signal?: AbortSignal): Promise<void>;
  /**
   * Rewrites all tables, so that no file holds what was deleted or overwritten before the call. Only the manifest may still name such a key,
   * as the bound of a table.
   *
   * @throws {EngineError} as `compact` does, and `engineIo` with the name of a file that has stayed.
   */
  purge?(signal?: AbortSignal): Promise<void>;
  /** Does now what `reclaim` and LevelDB would do in a quiet time, for a process that may not live to see one. */
  catchUp?(signal: AbortSignal): Promise<void>;
  /** Gives a function that estimates what a range has in the write buffer now, and so in LevelDB's log. `approximateSize` lacks these bytes. */
  bufferedBytes?(): Promise<(range: KeyRange) => number>;
  /** The free bytes that the largest compaction may need, which writes its new tables before it removes the old ones. */
  workingBytes(): Promise<number>;
}
