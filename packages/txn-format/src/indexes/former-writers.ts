// A client of release 0.8 works rows out by the rules of rows 2 and 3. For most entries those give the same bytes as rows 4, so such a client
// may go on writing. A leader checks each of its writes, and knows the other clients by `currentWriterFlag`.
import { types } from 'node:util';
import { compareKeys } from '@flotilla/region';
import { kindOf } from '../values/kind.ts';
import { needsCurrentRows } from './index-catalog.ts';
import { type IndexedEntry, IndexRows, type Row } from './index-rows.ts';
import { addChangedRows, type ChangedRows } from './row-changes.ts';
import { unnotedTraitsOf } from './row-traits.ts';

/** A client that keeps rows 4 adds this to the schema version in each write, if the collection has such an index. No timestamp is so high. */
export const currentWriterFlag: bigint = 1n << 62n;

/** Tells which writes a client of release 0.8 can make beside an index with rows 4. */
export class FormerWriters {
  readonly rows: IndexRows;
  readonly #former: IndexRows | undefined;

  constructor(rows: IndexRows) {
    this.rows = rows;
    this.#former = needsCurrentRows(rows.index) ? undefined : new IndexRows(rows.collection, rows.index, false);
  }

  /** Whether such a client writes the right rows when it replaces one entry with another. `undefined` stands for an absent entry. */
  canWrite(before: IndexedEntry | undefined, after: IndexedEntry | undefined): boolean {
    const former = this.#former;
    if (former === undefined) return false;
    // Release 0.8 cannot decode such a value, and so would leave its rows behind.
    if (before?.isJson === false && holdsTemporal(before.value)) return false;
    const [needed, made] = [this.rows, former].map((rows) => {
      const changed: ChangedRows = { removed: [], added: [] };
      addChangedRows(changed, rows, { before: rows.rowsOf(before), after: rows.rowsOf(after) });
      return changed;
    }) as [ChangedRows, ChangedRows];
    if (unnotedTraitsOf(this.rows, needed.added) !== undefined) return false;
    return areSame(needed.added, made.added) && areSame(needed.removed, made.removed);
  }
}

function areSame(rows: readonly Row[], others: readonly Row[]): boolean {
  return rows.length === others.length && rows.every(({ key }, at) => compareKeys(key, (others[at] as Row).key) === 0);
}

function holdsTemporal(value: unknown): boolean {
  for (const open = [value]; open.length > 0;) {
    const part = open.pop();
    if (typeof part !== 'object' || part === null || kindOf(part) === 'bytes') continue;
    if (Object.prototype.toString.call(part).startsWith('[object Temporal.')) return true;
    for (const inner of types.isMap(part) || types.isSet(part) ? part : Object.values(part)) open.push(inner);
  }
  return false;
}
