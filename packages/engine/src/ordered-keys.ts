import { firstWhere } from '@flotilla/runtime';

/** A range by the `keyText` of its bounds. */
export interface TextRange {
  readonly start: string;
  readonly end: string | undefined;
}

/** Sorting a key costs about as much as passing it so many times. */
const passesPerSort = 4;

/**
 * Finds the keys of a hash table that lie in some ranges. The table may gain keys, and never loses one.
 *
 * New keys are passed one by one until that has cost as much as sorting them in. So a table that is hardly scanned is never sorted, and many
 * scans do not each pass all keys.
 */
export class OrderedKeys {
  readonly #table: ReadonlyMap<string, unknown>;
  /** Never taken to its end, so that it also gives the keys that come later. */
  readonly #further: Iterator<string>;
  /** Invariant: the first `#sorted` of them are in order. */
  readonly #keys: string[] = [];
  #sorted = 0;
  /** The keys that were passed one by one since the last sort. */
  #passed = 0;

  constructor(table: ReadonlyMap<string, unknown>) {
    this.#table = table;
    this.#further = table.keys();
  }

  /** The keys in the ranges, in no order. A key may come once for each range that has it. */
  within(ranges: readonly TextRange[]): string[] {
    const keys = this.#keys;
    while (keys.length < this.#table.size) keys.push(this.#further.next().value);
    if (this.#passed > this.#sorted / passesPerSort + passesPerSort * (keys.length - this.#sorted)) {
      // The sort takes the keys that are in order already as one run.
      keys.sort();
      this.#sorted = keys.length;
      this.#passed = 0;
    }
    this.#passed += keys.length - this.#sorted;
    const found: string[] = [];
    for (const { end, start } of ranges) {
      let at = firstWhere(0, this.#sorted, (one) => (keys[one] as string) >= start);
      for (; at < this.#sorted && (end === undefined || (keys[at] as string) < end); at += 1)
        found.push(keys[at] as string);
      for (at = this.#sorted; at < keys.length; at += 1) {
        const key = keys[at] as string;
        if (key >= start && (end === undefined || key < end)) found.push(key);
      }
    }
    return found;
  }
}
