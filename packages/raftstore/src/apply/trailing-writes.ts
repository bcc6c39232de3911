import type { Engine, WriteBatch } from '@flotilla/engine';
import type { Timers } from '@flotilla/runtime';
import type { StoreMetrics } from '../metrics.ts';
import type { SlowWriteWatch } from '../slow-write-watch.ts';

/**
 * How long a write may be held back to be joined with others. Each write wakes a thread, which costs as much as a hundred keys in it;
 * and a single client's next put does not have to share the disk with the last one.
 */
const gatherMs = 50;

/** The dependencies of trailing writes. */
export interface TrailingWritesOptions {
  readonly kvEngine: Engine;
  /** Bytes that may be on their way to the database before the apply worker waits for them. */
  readonly maxTrailingBytes: number;
  readonly timers: Pick<Timers, 'after'>;
  readonly metrics: StoreMetrics;
  readonly slowWrites: SlowWriteWatch;
  /** Called when a write has failed; nothing may be acknowledged from then on. */
  readonly onFailure: (error: unknown) => void;
}

/**
 * Writes to the kv database that need not have ended before the commands in them are answered. Every reader sees a batch from the moment
 * in which the engine has it, and a start applies again from the log what did not reach the disk.
 */
export class TrailingWrites {
  readonly #options: TrailingWritesOptions;
  /** The writes under way, the oldest first. */
  readonly #underWay = new Set<Promise<void>>();
  #bytes = 0;
  #last: Promise<void> = Promise.resolve();
  /** Resolves when the delayed batches must be written. */
  #due: Promise<void> | undefined;

  constructor(options: TrailingWritesOptions) {
    this.#options = options;
  }

  /**
   * Hands the batch to the engine; resolves when it, and every batch before it, is written. `isAwaited` is for a caller that does nothing
   * else until then.
   */
  write(
    batch: WriteBatch,
    { sync, isAwaited }: { readonly sync: boolean; readonly isAwaited: boolean },
  ): Promise<void> {
    const { kvEngine, onFailure, slowWrites } = this.#options;
    const { byteLength, count } = batch;
    if (this.#underWay.size === 0) slowWrites.begin();
    this.#bytes += byteLength;
    const written = kvEngine.write(batch, { sync, due: isAwaited ? undefined : this.#dueSoon() });
    const end = (): void => this.#ended(written, byteLength, count);
    this.#underWay.add(written);
    this.#last = written;
    written.then(end, (error: unknown) => {
      end();
      onFailure(error);
    });
    return written;
  }

  #dueSoon(): Promise<void> {
    this.#due ??= new Promise((resolve) => {
      this.#options.timers.after(gatherMs, () => {
        this.#due = undefined;
        resolve();
      });
    });
    return this.#due;
  }

  /** Resolves when there is room for more, which is mostly at once. Waiting for all writes instead would be a long pause. */
  async room(): Promise<void> {
    while (this.#bytes > this.#options.maxTrailingBytes) await this.#underWay.values().next().value;
  }

  /** Resolves when everything so far is written. */
  written(): Promise<void> {
    return this.#last;
  }

  /** Writes finish in order, so the next write is timed from here. */
  #ended(written: Promise<void>, byteLength: number, count: number): void {
    const { metrics, slowWrites } = this.#options;
    this.#underWay.delete(written);
    this.#bytes -= byteLength;
    metrics.applyWritten(count, slowWrites.end());
    if (this.#underWay.size > 0) slowWrites.begin();
  }
}
