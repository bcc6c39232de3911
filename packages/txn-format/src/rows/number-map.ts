/** 2^32 divided by the golden ratio. It spreads ids that follow each other, or have a common step, evenly. */
const spread = 0x9e_37_79_b9;
const float = new Float64Array(1);
const words = new Int32Array(float.buffer);

/**
 * A map from numbers other than NaN to slots, with linear probing in one typed array. It fills more quickly than a Map, and makes no garbage of its keys.
 *
 * Invariant: at most three quarters of the buckets are taken, so every probe ends.
 */
export class NumberMap {
  /** For each bucket its key, and one more than its slot; that is 0 in a free bucket. */
  #buckets = new Float64Array(16);
  #size = 0;

  get(key: number): number | undefined {
    const stored = this.#buckets[this.#positionOf(key) + 1] as number;
    return stored === 0 ? undefined : (stored - 1) | 0;
  }

  /** The key is new. */
  set(key: number, slot: number): void {
    this.#size += 1;
    if (8 * this.#size > 3 * this.#buckets.length) this.#grow();
    this.#put(key, slot + 1);
  }

  #put(key: number, stored: number): void {
    const at = this.#positionOf(key);
    this.#buckets[at] = key;
    this.#buckets[at + 1] = stored;
  }

  /** Where the bucket of a key begins, or the free one that the key would get. */
  #positionOf(key: number): number {
    const buckets = this.#buckets;
    const mask = buckets.length - 2;
    let at = (Math.imul(hashOf(key), spread) >>> Math.clz32(mask)) & mask;
    while (buckets[at + 1] !== 0 && buckets[at] !== key) at = (at + 2) & mask;
    return at;
  }

  #grow(): void {
    const old = this.#buckets;
    this.#buckets = new Float64Array(2 * old.length);
    for (let at = 0; at < old.length; at += 2)
      if (old[at + 1] !== 0) this.#put(old[at] as number, old[at + 1] as number);
  }
}

/** Both zeros have the same. */
function hashOf(key: number): number {
  if ((key | 0) === key) return key | 0;
  float[0] = key;
  const mixed = (words[0] as number) ^ Math.imul(words[1] as number, spread);
  return mixed ^ (mixed >>> 15);
}
