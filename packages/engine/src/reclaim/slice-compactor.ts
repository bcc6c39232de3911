// LevelDB's `CompactRange` first makes the memory table a file, as a write does that finds the table full. So the rule of
// `snapshot-epochs.ts` holds for it too: it may begin only where a write may, and no write may get into the table that it takes.
// It runs on a thread of the pool, and tells nobody when it has taken the table. But LevelDB begins a new log file at that moment, so
// writes wait until that file is there. They do not wait for the compaction.
import { poll, retryPolicies, type Timers } from '@flotilla/runtime';
import type { Engine } from '../engine.ts';
import type { Level } from '../level.ts';
import { toEngineError } from '../level-failure.ts';
import { OperationBatch } from '../write-batch.ts';
import type { ReclaimFiles } from './reclaim-files.ts';

const noKey = new Uint8Array(0);

/** Has LevelDB compact ranges, one at a time, between the writes of an engine. */
export class SliceCompactor {
  /** The times that LevelDB was made to write its memory table out, which each slice does too. */
  flushes = 0;
  readonly #engine: Pick<Engine, 'getSync' | 'write' | 'path'>;
  readonly #level: Pick<Level, 'compactRange'>;
  readonly #files: Pick<ReclaimFiles, 'logs'>;
  #begin: (() => Promise<void>) | undefined;
  #markers: OperationBatch | undefined;

  constructor(
    engine: Pick<Engine, 'getSync' | 'write' | 'path'>,
    level: Pick<Level, 'compactRange'>,
    files: Pick<ReclaimFiles, 'logs'>,
  ) {
    this.#engine = engine;
    this.#level = level;
    this.#files = files;
  }

  /** To be awaited when a write may begin, and before it does. Never rejects. */
  beforeWrite(): Promise<void> | undefined {
    const begin = this.#begin;
    this.#begin = undefined;
    return begin?.();
  }

  /** Whether the batch is this compactor's own, whose deletes free nothing. */
  isOwn(batch: OperationBatch): boolean {
    return batch === this.#markers;
  }

  /** Makes the memory table a file. A compaction finds its lowest level before it does that, and would miss a file that lands lower. */
  flush(timers: Timers): Promise<void> {
    return this.#compactRange(noKey, noKey, timers);
  }

  /**
   * Compacts the keys from `first` to `last`. LevelDB rewrites a table of the lowest level only when something above overlaps it, and
   * such a table may hold values beside their tombstones. So those of the `markers` that are absent are deleted once more.
   */
  async compact(first: Uint8Array, last: Uint8Array, markers: readonly Uint8Array[], timers: Timers): Promise<void> {
    const batch = new OperationBatch();
    // The keys are read in the turn in which the batch is handed in, so no put comes between.
    for (const key of markers) if (this.#isAbsent(key)) batch.delete(key);
    this.#markers = batch;
    await this.#engine.write(batch, { sync: false });
    await this.#compactRange(first, last, timers);
  }

  /** Rewrites the tables that hold `keys`, which are in order. Each key is written again as it is, so that a table above overlaps those tables. */
  async rewrite(keys: readonly Uint8Array[], timers: Timers): Promise<void> {
    const batch = new OperationBatch();
    for (const key of keys) {
      const value = this.#engine.getSync(key);
      if (value === undefined) batch.delete(key);
      else batch.put(key, value);
    }
    this.#markers = batch;
    await this.#engine.write(batch, { sync: false });
    await this.#compactRange(keys[0] ?? noKey, keys.at(-1) ?? noKey, timers);
  }

  #isAbsent(key: Uint8Array): boolean {
    try {
      return this.#engine.getSync(key) === undefined;
    } catch {
      // A key that cannot be read, as in a damaged range, is left alone.
      return false;
    }
  }

  async #compactRange(first: Uint8Array, last: Uint8Array, timers: Timers): Promise<void> {
    let compaction: Promise<void> | undefined;
    this.#begin = async () => {
      const before = this.#files.logs();
      compaction = before.then(() => this.#level.compactRange(first, last));
      let hasEnded = false;
      const ended = Promise.allSettled([compaction]).then(() => {
        hasEnded = true;
      });
      try {
        const { newest } = await before;
        const hasNewLog = async (): Promise<boolean> => hasEnded || (await this.#files.logs()).newest !== newest;
        await poll({ timers }, { policy: retryPolicies.inProcess }, hasNewLog);
      } catch {
        await ended;
      }
    };
    try {
      await this.#engine.write(new OperationBatch(), { sync: false });
      await compaction;
      this.flushes += 1;
    } catch (error) {
      throw toEngineError(error, 'compacting a range', this.#engine.path);
    } finally {
      this.#begin = undefined;
    }
  }
}
