import { compareKeys, keyText } from '@flotilla/region';
import type { BytePair } from './byte-pair.ts';

/** The entries and the catalog that have come with the rows of an index. Each serves one read. */
export class FollowedPairs {
  /** The pairs of the last answer. A lookup mostly reads them in this order, which saves making a text of each key. */
  #inOrder: readonly BytePair[] = [];
  #next = 0;
  /** All other pairs, by the `keyText` of their keys. */
  #byName: Map<string, BytePair> | undefined;

  get size(): number {
    return this.#inOrder.length - this.#next + (this.#byName?.size ?? 0);
  }

  add(pairs: readonly BytePair[]): void {
    if (this.size > 0) this.#named();
    this.#inOrder = pairs;
    this.#next = 0;
  }

  has(name: string): boolean {
    return this.#named().has(name);
  }

  take(key: Uint8Array): BytePair | undefined {
    if (this.size === 0) return undefined;
    const next = this.#inOrder.at(this.#next);
    if (next !== undefined && compareKeys(next.key, key) === 0) {
      this.#next += 1;
      return next;
    }
    const name = keyText(key);
    const pair = this.#named().get(name);
    this.#byName?.delete(name);
    return pair;
  }

  #named(): Map<string, BytePair> {
    this.#byName ??= new Map();
    for (; this.#next < this.#inOrder.length; this.#next += 1) {
      const pair = this.#inOrder[this.#next] as BytePair;
      this.#byName.set(keyText(pair.key), pair);
    }
    return this.#byName;
  }
}
