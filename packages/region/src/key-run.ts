import { firstWhere } from '@flotilla/runtime';
import { compareKeys } from './key-range.ts';

/** Length of an abbreviated key: six bytes fit a number exactly. */
const abbreviatedBytes = 6;

/** A search begins with even steps of this many keys. The processor fetches those in parallel, which it cannot do in a binary search. */
const stride = 32;

/**
 * A sorted list of keys, laid out for a search with few cache misses.
 *
 * Each key is an object somewhere on the heap, so comparing with it costs a trip to memory. The list therefore keeps the prefix that
 * its keys share, and the next six bytes of each key as a number in one contiguous array. A search reads a whole key only where those
 * numbers are equal and the keys are longer.
 */
export class KeyRun {
  readonly #keys: Uint8Array[];
  /** The shared prefix, one character a byte. */
  #prefix = '';
  #abbreviations: number[] = [];

  /** Takes over `keys`, which must be sorted and distinct. */
  constructor(keys: Uint8Array[]) {
    this.#keys = keys;
    this.#abbreviateAll();
  }

  /** The lowest key. The list must not be empty. */
  get first(): Uint8Array {
    return this.#keys[0] as Uint8Array;
  }

  /** Whether `key` is the key at `index`. */
  isAt(index: number, key: Uint8Array): boolean {
    return index >= 0 && compareKeys(key, this.#keys[index] as Uint8Array) === 0;
  }

  /** The index of the highest key at or below `key`, or -1 if all keys are higher. */
  floor(key: Uint8Array): number {
    const abbreviations = this.#abbreviations;
    const wanted = this.#abbreviate(key);
    const isExact = Number.isFinite(wanted) && key.length - this.#prefix.length <= abbreviatedBytes;
    let low = 0;
    let high = abbreviations.length;
    while (low + stride < high && (abbreviations[low + stride] as number) < wanted) low += stride;
    if (low + stride < high && (abbreviations[low + stride] as number) > wanted) high = low + stride;
    const firstAbove = firstWhere(low, high, (index) => {
      const found = abbreviations[index] as number;
      return wanted === found && !isExact ? compareKeys(key, this.#keys[index] as Uint8Array) < 0 : wanted < found;
    });
    return firstAbove - 1;
  }

  /** Inserts `key` at `index`, which must be its place in the order. */
  insert(index: number, key: Uint8Array): void {
    this.#keys.splice(index, 0, key);
    this.#abbreviations.splice(index, 0, this.#abbreviate(key));
    const outliers = this.#maxOutliers;
    const isPrefixShared =
      Number.isFinite(this.#abbreviations[outliers]) && Number.isFinite(this.#abbreviations.at(-1 - outliers));
    if (!isPrefixShared) this.#abbreviateAll();
  }

  /** Replaces the key at `index` by one that has the same place in the order. */
  replace(index: number, key: Uint8Array): void {
    if (this.#keys[index] === key) return;
    this.remove(index);
    this.insert(index, key);
  }

  remove(index: number): void {
    this.#keys.splice(index, 1);
    this.#abbreviations.splice(index, 1);
  }

  /** Moves the keys from `index` on into a new list. */
  splitOff(index: number): KeyRun {
    const upper = new KeyRun(this.#keys.splice(index));
    this.#abbreviateAll();
    return upper;
  }

  /** A key without the shared prefix is abbreviated as minus or plus infinity. */
  #abbreviate(key: Uint8Array): number {
    const prefix = this.#prefix;
    for (let at = 0; at < prefix.length; at += 1) {
      if (at === key.length) return Number.NEGATIVE_INFINITY;
      const difference = (key[at] as number) - prefix.charCodeAt(at);
      if (difference !== 0) return difference * Number.POSITIVE_INFINITY;
    }
    return abbreviate(key, prefix.length);
  }

  /** Keys at either end that may lack the prefix, so that the empty start key of the first region does not cost all others theirs. */
  get #maxOutliers(): number {
    return this.#keys.length >>> 5;
  }

  #abbreviateAll(): void {
    const outliers = this.#maxOutliers;
    const first = this.#keys[outliers] ?? new Uint8Array(0);
    const last = this.#keys.at(-1 - outliers) ?? first;
    let shared = 0;
    while (shared < first.length && first[shared] === last[shared]) shared += 1;
    this.#prefix = Buffer.from(first).toString('latin1', 0, shared);
    this.#abbreviations = [];
    for (const key of this.#keys) this.#abbreviations.push(this.#abbreviate(key));
  }
}

/**
 * Six bytes of `key` from `offset` on as a big-endian number, padded with zeros, followed by three bits for their count (7 if the key is
 * longer). Keys that end within these bytes are equal exactly if their abbreviations are.
 */
function abbreviate(key: Uint8Array, offset: number): number {
  let value = 0;
  for (let at = offset; at < offset + abbreviatedBytes; at += 1) {
    value = value * 256 + (at < key.length ? (key[at] as number) : 0);
  }
  return value * 8 + Math.min(key.length - offset, abbreviatedBytes + 1);
}
