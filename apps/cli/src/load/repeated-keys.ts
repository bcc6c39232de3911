import { grouped } from './progress.ts';

/** A column that was mistaken for the key repeats itself long before this is full. */
const defaultMaxBytes = 16 * 1024 * 1024;
/** What a set takes for an entry, besides its text. */
const entryBytes = 64;

/** Counts the records that replace an earlier record of the same input. Only the first keys are remembered, so that memory is bounded. */
export class RepeatedKeys {
  readonly #seen = new Set<string>();
  #freeBytes: number;
  #count = 0;
  #firstLine = 0;
  #isExact: boolean;

  /** `isFromStart` is false for a load that goes on behind keys which it has not seen. */
  constructor(isFromStart: boolean, maxBytes = defaultMaxBytes) {
    this.#isExact = isFromStart;
    this.#freeBytes = maxBytes;
  }

  /** Hears of a record that is written. */
  note(key: string, line: number): void {
    if (this.#seen.has(key)) {
      this.#firstLine = this.#count === 0 ? line : Math.min(this.#firstLine, line);
      this.#count += 1;
    } else if (this.#freeBytes > 0) {
      this.#seen.add(key);
      this.#freeBytes -= entryBytes + key.length;
    } else this.#isExact = false;
  }

  /** What the user is told; `undefined` if no key was seen twice. */
  get notice(): string | undefined {
    if (this.#count === 0) return undefined;
    const count = `${this.#isExact ? '' : 'at least '}${grouped(this.#count)}`;
    const what = this.#count === 1 ? 'record has replaced an earlier one' : 'records have replaced earlier ones';
    return `${count} ${what} with the same key; see line ${grouped(this.#firstLine)}`;
  }
}
