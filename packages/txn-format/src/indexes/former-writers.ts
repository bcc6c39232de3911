// A client of release 0.9 works rows out by the rules of rows 4. For most entries those give the same bytes as rows 5, so such a client
// may go on writing. A leader checks each of its writes, and refuses the others.
import { compareKeys } from '@flotilla/region';
import { type IndexedEntry, IndexRows, type Row } from './index-rows.ts';
import { addChangedRows, type ChangedRows } from './row-changes.ts';

/** Tells which writes a client of release 0.9 can make beside an index with rows 5. */
export class FormerWriters {
  readonly rows: IndexRows;
  readonly #former: IndexRows;

  constructor(rows: IndexRows) {
    this.rows = rows;
    this.#former = new IndexRows(rows.collection, rows.index, 4);
  }

  /** Whether such a client writes the right rows when it replaces one entry with another. `undefined` stands for an absent entry. */
  canWrite(before: IndexedEntry | undefined, after: IndexedEntry | undefined): boolean {
    const [needed, made] = [this.rows, this.#former].map((rows) => {
      const changed: ChangedRows = { removed: [], added: [] };
      addChangedRows(changed, rows, { before: rows.rowsOf(before), after: rows.rowsOf(after) });
      return changed;
    }) as [ChangedRows, ChangedRows];
    return areSame(needed.added, made.added) && areSame(needed.removed, made.removed);
  }
}

function areSame(rows: readonly Row[], others: readonly Row[]): boolean {
  return rows.length === others.length && rows.every(({ key }, at) => compareKeys(key, (others[at] as Row).key) === 0);
}
