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

/** Follows every `keyText`. */
export const endOfNames = '\u0100';

/**
 * Gathers all commits of a range up to a timestamp, and lowers that timestamp whenever there are twice as many as wanted. Where a large
 * transaction leaves too many even so, it lowers the end of the range.
 */
export class EarliestChanges implements NameRange {
  readonly from: string;
  to: string;
  upTo: bigint;
  changes: RecentChange[] = [];
  readonly #wanted: number;

  constructor({ from, to }: NameRange, upTo: bigint, wanted: number) {
    this.from = from;
    this.to = to;
    this.upTo = upTo;
    this.#wanted = wanted;
  }

  add(change: RecentChange): void {
    if (change.name < this.from || change.name >= this.to || change.commit > this.upTo) return;
    if (this.changes.push(change) <= 2 * this.#wanted) return;
    const upTo = BigUint64Array.from(this.changes, ({ commit }) => commit).sort()[this.#wanted - 1] as bigint;
    this.upTo = upTo;
    this.changes = this.changes.filter(({ commit }) => commit <= upTo);
    if (this.changes.length <= 1.5 * this.#wanted) return;
    this.to = `${this.changes.map(({ name }) => name).sort()[this.#wanted - 1]}\0`;
    this.changes = this.changes.filter(({ name }) => name < this.to);
  }

  /** Lowers the timestamp to one that no gathered commit exceeds, if there are enough. That spares gathering commits only to drop them. */
  mayEndAt(latest: bigint): void {
    if (this.changes.length >= this.#wanted && latest < this.upTo) this.upTo = latest;
  }
}

/** The memory that commits take in a list of names beside one of timestamps. */
export function bytesOfCommits(names: readonly string[]): number {
  return names.reduce((sum, name) => sum + name.length + 32, 0);
}
