/** Length of an abbreviated key: six bytes fit a number exactly. */
const abbreviatedBytes = 6;

/**
 * A short sorted list of keys, laid out for a binary search with few cache misses.
 *
 * Each key is an object somewhere on the heap, so comparing with it costs a trip to memory. The list therefore keeps the prefix that all
 * its keys share, and the next six bytes of each key as a number in one contiguous array. A search reads a whole key only where those
 * numbers are equal.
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
    return index >= 0 && compareFrom(0, key, this.#keys[index] as Uint8Array) === 0;
  }

  /** The index of the highest key at or below `key`, or -1 if all keys are higher. */
  floor(key: Uint8Array): number {
    const abbreviations = this.#abbreviations;
    const side = this.#compareWithPrefix(key);
    if (side !== 0) return side < 0 ? -1 : abbreviations.length - 1;
    const offset = this.#prefix.length;
    const wanted = abbreviate(key, offset);
    let low = 0;
    let high = abbreviations.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const found = abbreviations[middle] as number;
      const isBelow =
        wanted === found ? compareFrom(offset, key, this.#keys[middle] as Uint8Array) < 0 : wanted < found;
      if (isBelow) high = middle;
      else low = middle + 1;
    }
    return low - 1;
  }

  /** Inserts `key` at `index`, which must be its place in the order. */
  insert(index: number, key: Uint8Array): void {
    this.#keys.splice(index, 0, key);
    if (this.#compareWithPrefix(key) === 0) this.#abbreviations.splice(index, 0, abbreviate(key, this.#prefix.length));
    else this.#abbreviateAll();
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

  /** Zero if `key` begins with the shared prefix; otherwise the sign says whether it sorts below or above all keys of the list. */
  #compareWithPrefix(key: Uint8Array): number {
    const prefix = this.#prefix;
    for (let at = 0; at < prefix.length; at += 1) {
      if (at === key.length) return -1;
      const difference = (key[at] as number) - prefix.charCodeAt(at);
      if (difference !== 0) return difference;
    }
    return 0;
  }

  #abbreviateAll(): void {
    const first = this.#keys[0] ?? new Uint8Array(0);
    const last = this.#keys.at(-1) ?? first;
    let shared = 0;
    while (shared < first.length && first[shared] === last[shared]) shared += 1;
    this.#prefix = Buffer.from(first).toString('latin1', 0, shared);
    this.#abbreviations = [];
    for (const key of this.#keys) this.#abbreviations.push(abbreviate(key, shared));
  }
}

/** Byte order of two keys that are equal before `offset`. For short keys this loop is faster than a call of `Buffer.compare`. */
export function compareFrom(offset: number, left: Uint8Array, right: Uint8Array): number {
  const length = Math.min(left.length, right.length);
  for (let at = offset; at < length; at += 1) {
    const difference = (left[at] as number) - (right[at] as number);
    if (difference !== 0) return difference;
  }
  return left.length - right.length;
}

/** Six bytes of `key` from `offset` on as a big-endian number, padded with zeros. */
function abbreviate(key: Uint8Array, offset: number): number {
  let value = 0;
  for (let at = offset; at < offset + abbreviatedBytes; at += 1) {
    value = value * 256 + (at < key.length ? (key[at] as number) : 0);
  }
  return value;
}
