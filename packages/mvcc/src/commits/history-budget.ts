import type { TimerHandle, Timers } from '@flotilla/runtime';
import type { HistoryIndex } from './history-index.ts';

/** A watcher may have to wait this long for the passes in its other regions. */
const keptUnusedMs = 300_000;

/** Bounds the memory of a store's history indexes. An index is shortened rather than dropped, so that every pass brings its watcher forward. */
export class HistoryBudget {
  readonly #timers: Pick<Timers, 'after'>;
  readonly #maxBytes: number;
  readonly #kept = new Map<HistoryIndex, TimerHandle>();
  #isClosed = false;

  constructor(timers: Pick<Timers, 'after'>, maxBytes: number) {
    this.#timers = timers;
    this.#maxBytes = maxBytes;
  }

  /** Counts an index that was just used, and removes the index from `home` after five minutes without use. */
  keep(index: HistoryIndex, home: Set<HistoryIndex>): void {
    if (this.#isClosed) return;
    this.#kept.get(index)?.cancel();
    const drop = (): void => {
      this.#kept.delete(index);
      home.delete(index);
    };
    this.#kept.set(index, this.#timers.after(keptUnusedMs, drop));
    const all = [...this.#kept.keys()];
    if (all.reduce((sum, { bytes }) => sum + bytes, 0) <= this.#maxBytes) return;
    all.reduce((largest, one) => (one.bytes > largest.bytes ? one : largest)).halve();
  }

  has(index: HistoryIndex): boolean {
    return this.#kept.has(index);
  }

  close(): void {
    this.#isClosed = true;
    for (const timer of this.#kept.values()) timer.cancel();
  }
}
