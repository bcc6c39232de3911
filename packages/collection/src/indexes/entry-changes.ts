// A small entry may have thousands of rows. So the rows of a transaction are counted while they are made, entry by entry and index by index.
import { type BytePair, type OwnWrites, withinRowLimits } from '@flotilla/txn-client';
import { type IndexRows, indexedEntry, type Row } from '@flotilla/txn-format';
import { rowsToWrite } from './index-row.ts';
import { IndexChanges } from './row-writes.ts';

/** The rows that a commit has made, in all its collections, and has not yet added to its writes. */
export interface RowCount {
  keys: number;
  bytes: number;
}

/**
 * What a transaction's writes to one collection change in its indexes.
 *
 * Invariant: no more is counted than the rows add to the writes, so that no transaction is refused which would have fitted.
 */
export class EntryChanges {
  readonly indexes: readonly IndexChanges[];
  readonly #writes: OwnWrites;
  readonly #total: RowCount;
  readonly #own: RowCount = { keys: 0, bytes: 0 };
  /** One entry may take the place in a unique index that another gives up. */
  readonly #uniquePlaces = new Set<string>();

  constructor(indexes: readonly IndexRows[], writes: OwnWrites, total: RowCount) {
    this.indexes = indexes.map((rows) => new IndexChanges(rows));
    this.#writes = writes;
    this.#total = total;
  }

  /** `undefined` stands for an absent entry. @throws {TransactionError} with code `transactionTooLarge` or `invalidArgument`. */
  add(former: BytePair | undefined, next: BytePair | undefined): void {
    const [before, after] = withinRowLimits(() => [former && indexedEntry(former), next && indexedEntry(next)]);
    for (const changes of this.indexes) {
      const { rows } = changes;
      const { added, removed } = changes.add({
        before: rows.rowsOf(before),
        after: after === undefined ? [] : rowsToWrite(rows, after),
      });
      for (const row of removed) this.#count(rows, row, 0);
      for (const row of added) this.#count(rows, row, row.value.length);
      this.#writes.checkRoom(this.#total.keys, this.#total.bytes);
    }
  }

  /** Takes these rows out of the count, because they are made anew. */
  discard(): void {
    this.#total.keys -= this.#own.keys;
    this.#total.bytes -= this.#own.bytes;
  }

  #count({ index }: IndexRows, { key, name }: Row, valueBytes: number): void {
    // An earlier try of the commit may have added the row.
    if (this.#writes.writeOf(name) !== undefined || this.#uniquePlaces.has(name)) return;
    if (index.unique) this.#uniquePlaces.add(name);
    for (const count of [this.#own, this.#total]) {
      count.keys += 1;
      count.bytes += key.length + valueBytes;
    }
  }
}
