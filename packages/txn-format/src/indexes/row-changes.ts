import { compareKeys } from '@flotilla/region';
import type { IndexRows, Row } from './index-rows.ts';

/** The rows of one entry in one index, before and after a write. */
export interface RowChange {
  readonly before: readonly Row[];
  readonly after: readonly Row[];
}

/** The rows that some writes remove from one index, and those that they add or give another value. */
export interface ChangedRows {
  readonly removed: Row[];
  readonly added: Row[];
}

/** Appends the rows in which a change differs. With `addsKeptRows`, a row that stays as it is counts as added. */
export function addChangedRows(
  { added, removed }: ChangedRows,
  rows: IndexRows,
  { after, before }: RowChange,
  addsKeptRows = false,
): void {
  if (before.length === 0) {
    for (const row of after) added.push(row);
    return;
  }
  if (after.length === 0 && before.length === 1) {
    if (rows.fits(before[0] as Row)) removed.push(before[0] as Row);
    return;
  }
  // Most writes change no field of an index.
  if (!addsKeptRows && before.length === after.length && before.every((row, at) => isSame(row, after[at] as Row)))
    return;
  const former = new Map(before.map((row) => [identityOf(row), row]));
  for (const row of after) {
    const kept = former.get(identityOf(row));
    former.delete(identityOf(row));
    if (kept === undefined || addsKeptRows || compareKeys(kept.value, row.value) !== 0) added.push(row);
  }
  // An entry from before the index may have a row that is too long to exist. The build fails on it, unless it has changed by then.
  for (const row of former.values()) if (rows.fits(row)) removed.push(row);
}

function isSame(row: Row, other: Row): boolean {
  return identityOf(row) === identityOf(other) && compareKeys(row.value, other.value) === 0;
}

/** Differs between rows with different fields. */
function identityOf({ name, variant }: Row): string {
  return name + variant;
}
