import { successorOf } from '@flotilla/region';
import { hasCode, systemClock } from '@flotilla/runtime';
import { BlockCacheUse } from '../block-cache-use.ts';
import { rangeOfKey } from '../key-layout.ts';
import type { KeyRange } from '../key-range.ts';
import type { Level, LevelBatch } from '../level.ts';
import { type Page, type PageOptions, readPage, type StoredPair } from '../level-page.ts';
import type { ByteLevel } from '../open-level.ts';
import { ReusedBatches } from '../reused-batches.ts';
import { DamageError } from './damage.ts';
import { damagedValue, removeChecksums, withChecksum, withoutChecksum } from './value-checksums.ts';

/** Decides whether what LevelDB has read may be served. */
export interface ReadGuard {
  /** False while `check` would let every range pass. */
  readonly isWary: boolean;
  /** @throws {DamageError} if a part of the range is damaged. */
  check(range: KeyRange): void;
  /** Looks for the damage that LevelDB has reported without saying where. @throws {DamageError} if that is found. */
  explain(range: KeyRange, cause: unknown): void;
  /** The error for a value that does not match its checksum, and that a read of the range `read` has returned. */
  wrongValue(key: Uint8Array, read: KeyRange): DamageError;
}

/** The guard of a thread that has joined another thread's database, and knows only the checksums of values. */
export function valuesOnlyGuard(directory: string): ReadGuard {
  return {
    isWary: false,
    check() {},
    explain() {},
    wrongValue: (key) => new DamageError([damagedValue(directory, key)], directory),
  };
}

const noBytes = new Uint8Array(0);

/** LevelDB, with reads that throw a {@link DamageError} rather than return what is damaged. */
export class CheckedLevel implements Level {
  readonly location: string | undefined;
  readonly #level: ByteLevel;
  readonly #batches: ReusedBatches;
  readonly #guard: ReadGuard;
  readonly #hasChecksums: boolean;
  readonly #cacheUse = new BlockCacheUse(systemClock);

  constructor(level: ByteLevel, guard: ReadGuard, hasChecksums: boolean) {
    this.location = level.location;
    this.#level = level;
    this.#batches = new ReusedBatches(level);
    this.#guard = guard;
    this.#hasChecksums = hasChecksums;
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    if (this.#guard.isWary) this.#guard.check(rangeOfKey(key));
    let stored: Uint8Array | undefined;
    try {
      const options = this.#cacheUse.optionsFor(1);
      stored = options === undefined ? this.#level.getSync(key) : this.#level.getSync(key, options);
    } catch (error) {
      this.#explain([rangeOfKey(key)], error);
    }
    return stored && this.#valueOf(key, stored);
  }

  async getMany(keys: Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    const options = this.#cacheUse.optionsFor(keys.length) ?? {};
    const stored = await this.#level
      .getMany(keys, options)
      .catch((error) => this.#explain(keys.map(rangeOfKey), error));
    // After the read, because damage may have been found and emptied meanwhile.
    if (this.#guard.isWary) for (const key of keys) this.#guard.check(rangeOfKey(key));
    return stored.map((bytes, position) => bytes && this.#valueOf(keys[position] as Uint8Array, bytes));
  }

  async readPage(options: PageOptions, size: number): Promise<Page> {
    const whole = { start: options.gte ?? noBytes, end: options.lt };
    const page = await readPage(this.#level, options, size).catch((error) => this.#explain([whole], error));
    const { isLast, pairs } = page;
    if (options.values === false) return { pairs: pairs.map(([key]): StoredPair => [key, noBytes]), isLast };
    const passed = () => passedPart(whole, options.reverse === true, pairs.at(-1));
    if (this.#guard.isWary) this.#guard.check(isLast ? whole : passed());
    const wrong = this.#hasChecksums ? removeChecksums(pairs) : undefined;
    if (wrong !== undefined) throw this.#guard.wrongValue(wrong, passed());
    return page;
  }

  batch(): LevelBatch {
    const batch = this.#batches.next();
    if (!this.#hasChecksums) return batch;
    return {
      get length() {
        return batch.length;
      },
      put: (key, value) => batch.put(key, withChecksum(key, value)),
      del: (key) => batch.del(key),
      write: (options) => batch.write(options),
    };
  }

  approximateSize(start: Uint8Array, end: Uint8Array): Promise<number> {
    return this.#level.approximateSize(start, end);
  }

  compactRange(start: Uint8Array, end: Uint8Array): Promise<void> {
    return this.#level.compactRange(start, end);
  }

  close(): Promise<void> {
    return this.#level.close();
  }

  #valueOf(key: Uint8Array, stored: Uint8Array): Uint8Array {
    const value = this.#hasChecksums ? withoutChecksum(key, stored) : stored;
    if (value === undefined) throw this.#guard.wrongValue(key, rangeOfKey(key));
    return value;
  }

  #explain(ranges: readonly KeyRange[], error: unknown): never {
    if (hasCode(error, 'LEVEL_CORRUPTION')) for (const range of ranges) this.#guard.explain(range, error);
    throw error;
  }
}

/** The part of a range that an iterator has passed when `last` is the last pair that it returned, or when it returned no more. */
function passedPart({ start, end }: KeyRange, reverse: boolean, last: StoredPair | undefined): KeyRange {
  if (last === undefined) return { start, end };
  return reverse ? { start: last[0], end } : { start, end: successorOf(last[0]) };
}
