import type { LevelIterator } from './level.ts';

/** A key and a value, as classic-level gives them. */
export type StoredPair = [Uint8Array, Uint8Array];

/** What becomes of each page before its reader gets it. */
export interface PageCheck {
  checked(pairs: StoredPair[], isAtEnd: boolean): StoredPair[];
  /** Throws the error of a read that has failed. */
  failed(error: unknown): never;
}

type NativeIterator = LevelIterator & { seek(key: Uint8Array): void };

/** Fewer bytes are not worth another call into the thread pool. */
const maxKeptBytes = 32 * 1024;
/** What the addon keeps for a pair beside its key and value. */
const bytesPerPair = 96;

/**
 * Reads checked pages from an iterator of classic-level.
 *
 * The addon keeps a copy of the last page until the garbage collector finds the iterator, and does not tell the collector how large that page
 * is. A long scan uses an iterator for each page, so hundreds of mebibytes would wait. A large page is therefore replaced before the close.
 */
export class PageIterator implements LevelIterator {
  isAtEnd = false;
  readonly #native: NativeIterator;
  readonly #highWaterMarkBytes: number;
  readonly #check: PageCheck;
  /** The last key of the page that the addon keeps, if that page is large. */
  #lastKey: Uint8Array | undefined;

  constructor(native: NativeIterator, highWaterMarkBytes: number, check: PageCheck) {
    this.#native = native;
    this.#highWaterMarkBytes = highWaterMarkBytes;
    this.#check = check;
  }

  nextv(size: number): Promise<StoredPair[]> {
    return this.#native.nextv(size).then((pairs) => this.#take(pairs, size), this.#check.failed);
  }

  close(): Promise<void> {
    return this.#lastKey === undefined ? this.#native.close() : this.#emptyAndClose(this.#lastKey);
  }

  #take(pairs: StoredPair[], size: number): StoredPair[] {
    const bytes = pairs.reduce((sum, pair) => sum + pair[0].length + (pair[1]?.length ?? 0), 0);
    const isLarge = pairs.length > 1 && bytes + pairs.length * bytesPerPair > maxKeptBytes;
    if (pairs.length > 0) this.#lastKey = isLarge ? pairs.at(-1)?.[0] : undefined;
    // `ReadMany` in the addon stops only at one of these two limits, or at the end.
    this.isAtEnd = pairs.length < size && bytes <= this.#highWaterMarkBytes;
    return this.#check.checked(pairs, this.isAtEnd);
  }

  async #emptyAndClose(lastKey: Uint8Array): Promise<void> {
    try {
      // The last pair is read again. The next one may lie behind any number of deleted keys, and at the end nothing is read.
      this.#native.seek(lastKey);
      await this.#native.nextv(1);
    } catch {
      // The pairs have been read, and only the memory stays.
    }
    await this.#native.close();
  }
}
