/** So few items are not worth a sort of their own. */
const leastSlack = 64;

/**
 * Keeps the first `keep` of any number of items, in an order that has no ties. It gathers twice as many, and then drops the worse half, so
 * an item costs one comparison unless it may be among the first.
 *
 * Invariant: at least `keep` of the held items lie at or before `bound`.
 */
export class LeastItems<Item> {
  /** No later item can be among the first; `undefined` while any can. */
  bound: Item | undefined;
  readonly #keep: number;
  readonly #compare: (left: Item, right: Item) => number;
  readonly #onDropped: ((item: Item) => void) | undefined;
  readonly #items: Item[] = [];

  constructor(keep: number, compare: (left: Item, right: Item) => number, onDropped?: (item: Item) => void) {
    this.#keep = keep;
    this.#compare = compare;
    this.#onDropped = onDropped;
  }

  /** The items that are held, some of which may yet be dropped. */
  get size(): number {
    return this.#items.length;
  }

  /** Returns whether the item is held. */
  add(item: Item): boolean {
    if (this.#items.length >= 2 * this.#keep + leastSlack) this.trim();
    if (this.bound !== undefined && this.#compare(item, this.bound) > 0) return false;
    this.#items.push(item);
    return true;
  }

  /** Drops all but the first items, and returns those in their order. */
  trim(): readonly Item[] {
    const items = this.#items.sort(this.#compare);
    for (const item of items.splice(this.#keep)) this.#onDropped?.(item);
    if (items.length === this.#keep) this.bound = items.at(-1);
    return items;
  }
}
