/** A commit of an entry, by the entry's `keyText`. It may not have been applied: the record decides. */
export interface RecentChange {
  readonly name: string;
  readonly commit: bigint;
}

/** Entries from `from` to just before `to`, as `keyText`. */
export interface NameRange {
  readonly from: string;
  readonly to: string;
}

/** Gathers all commits up to a timestamp, which it lowers whenever there are twice as many as wanted. Equal commits stay together. */
export class EarliestChanges {
  upTo: bigint;
  changes: RecentChange[] = [];
  readonly #wanted: number;
  #most: number;

  constructor(upTo: bigint, wanted: number) {
    this.upTo = upTo;
    this.#wanted = wanted;
    this.#most = 2 * wanted;
  }

  add(change: RecentChange): void {
    if (change.commit > this.upTo || this.changes.push(change) <= this.#most) return;
    const upTo = BigUint64Array.from(this.changes, ({ commit }) => commit).sort()[this.#wanted - 1] as bigint;
    this.upTo = upTo;
    this.changes = this.changes.filter(({ commit }) => commit <= upTo);
    this.#most = 2 * this.changes.length;
  }
}

/** The first position from which on a condition holds. */
export function firstWhere<Item>(items: ArrayLike<Item>, holds: (item: Item) => boolean): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (holds(items[middle] as Item)) high = middle;
    else low = middle + 1;
  }
  return low;
}

/** The memory that commits take in a list of names beside one of timestamps. */
export function bytesOfCommits(names: readonly string[]): number {
  return names.reduce((sum, name) => sum + name.length + 32, 0);
}
