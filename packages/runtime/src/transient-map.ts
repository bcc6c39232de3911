/**
 * A map for entries that live only for a moment, such as calls under way. Keeps the order of insertion.
 *
 * V8 gives a `Map` a new table every so many deletions, in the generation of the table before. Once that is the old generation, each abandoned table
 * keeps its entries alive until the next full collection, so that nearly every call is copied twice and promoted. This map moves to a new `Map`
 * often enough to stay young.
 */
export class TransientMap<Key, Value> {
  #entries = new Map<Key, Value>();
  #deletions = 0;

  get size(): number {
    return this.#entries.size;
  }

  get(key: Key): Value | undefined {
    return this.#entries.get(key);
  }

  has(key: Key): boolean {
    return this.#entries.has(key);
  }

  set(key: Key, value: Value): void {
    this.#entries.set(key, value);
  }

  /** Returns whether the key was there. Takes constant time on average. */
  delete(key: Key): boolean {
    if (!this.#entries.delete(key)) return false;
    this.#deletions += 1;
    if (this.#deletions > 256 + 4 * this.#entries.size) {
      this.#entries = new Map(this.#entries);
      this.#deletions = 0;
    }
    return true;
  }

  clear(): void {
    this.#entries = new Map();
  }

  /** A copy of the values, so that the map may change while they are visited. */
  values(): Value[] {
    return [...this.#entries.values()];
  }
}
