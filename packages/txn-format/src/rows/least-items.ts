import type { Steps } from '@flotilla/runtime';
import { itemsPerStep } from './row-work.ts';

/**
 * Keeps the first `keep` of any number of items, in an order that has no ties. An item costs one comparison unless it is among the first so far.
 * They lie in a binary heap, so no call sorts them all at once, and the last ones are found without sorting the others.
 *
 * Invariant: no item lies before one of its two children.
 */
export class LeastItems<Item> {
  readonly #keep: number;
  readonly #compare: (left: Item, right: Item) => number;
  readonly #heap: Item[] = [];

  constructor(keep: number, compare: (left: Item, right: Item) => number) {
    this.#keep = keep;
    this.#compare = compare;
  }

  /** In no particular order. */
  get items(): readonly Item[] {
    return this.#heap;
  }

  /** No later item can be among the first; `undefined` while any can. */
  get bound(): Item | undefined {
    return this.#heap.length < this.#keep ? undefined : this.#heap[0];
  }

  /** Returns the item that is no longer among the first, which may be the given one. */
  add(item: Item): Item | undefined {
    const heap = this.#heap;
    if (heap.length < this.#keep) {
      this.#raise(heap, heap.length, item);
      return undefined;
    }
    const last = heap[0];
    if (last === undefined || this.#compare(item, last) > 0) return item;
    this.#replaceRoot(heap, item);
    return last;
  }

  /** The items in their order, without the first `skipped`. */
  *sorted(skipped = 0): Steps<Item[]> {
    const heap = this.#heap.slice();
    const found: Item[] = [];
    while (heap.length > skipped) {
      if (found.push(heap[0] as Item) % itemsPerStep === 0) yield;
      const leaf = heap.pop() as Item;
      if (heap.length > 0) this.#replaceRoot(heap, leaf);
    }
    return found.reverse();
  }

  /** Most items belong near the leaves, so the hole goes down first. That halves the comparisons. */
  #replaceRoot(heap: Item[], item: Item): void {
    let hole = 0;
    for (let child = 1; child < heap.length; child = 2 * hole + 1) {
      if (child + 1 < heap.length && this.#compare(heap[child + 1] as Item, heap[child] as Item) > 0) child += 1;
      heap[hole] = heap[child] as Item;
      hole = child;
    }
    this.#raise(heap, hole, item);
  }

  #raise(heap: Item[], from: number, item: Item): void {
    let hole = from;
    for (let parent = (hole - 1) >> 1; hole > 0; parent = (hole - 1) >> 1) {
      if (this.#compare(item, heap[parent] as Item) < 0) break;
      heap[hole] = heap[parent] as Item;
      hole = parent;
    }
    heap[hole] = item;
  }
}
