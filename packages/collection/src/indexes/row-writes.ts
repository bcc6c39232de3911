// Which rows a transaction writes for its changes of entries. It takes no locks: two transactions that disagree about a row both
// write that row, so one of them meets a write conflict. That goes for two writers of one unique value, and for a writer and a build.
import { compareKeys, keyText } from '@flotilla/region';
import type { BufferedWrite, BytePair } from '@flotilla/txn-client';
import { shown } from '../call-options.ts';
import { DuplicateError } from './duplicate-error.ts';
import type { IndexRows, Row } from './index-row.ts';

/** Reads stored keys. */
export type ReadPairs = (keys: readonly Uint8Array[]) => Promise<readonly (BytePair | undefined)[]>;

/** The row of one entry before and after a transaction. */
export interface RowChange {
  readonly before: Row | undefined;
  readonly after: Row | undefined;
}

/**
 * The writes of rows for changes of different entries. `read` sees the transaction's snapshot with its own writes of entries.
 *
 * @throws {TransactionError} with code `duplicate`, or `invalidArgument` for a row that is too long.
 */
export async function rowWrites(
  rows: IndexRows,
  changes: readonly RowChange[],
  read: ReadPairs,
): Promise<BufferedWrite[]> {
  const removed: Row[] = [];
  const added: Row[] = [];
  for (const { after, before } of changes) {
    const isSameKey =
      before !== undefined && before.variant === after?.variant && compareKeys(before.key, after.key) === 0;
    if (isSameKey && compareKeys(before.value, after.value) === 0) continue;
    if (after !== undefined) rows.checkSize(after);
    if (after !== undefined) added.push(after);
    // An entry from before the index may have a row that is too long to exist. The build fails on it, unless it has changed by then.
    if (before !== undefined && !isSameKey && rows.fits(before)) removed.push(before);
  }
  if (rows.index.unique) return uniqueWrites(rows, removed, added, read);
  return [...removed.map(({ key }) => ({ key, value: undefined })), ...added];
}

async function uniqueWrites(
  rows: IndexRows,
  removed: readonly Row[],
  added: readonly Row[],
  read: ReadPairs,
): Promise<BufferedWrite[]> {
  const places = [...added, ...removed].flatMap((row) => rows.placesOf(row));
  const found = await read(places);
  const stored = new Map(places.map((place, at) => [keyText(place), found[at]?.value]));
  const isOf = (row: Row, rowValue: Uint8Array | undefined): boolean =>
    rowValue !== undefined && compareKeys(rows.entryKeyOf(rowValue), rows.entryKeyOf(row.value)) === 0;
  /** What another entry has stored at a place of this row. */
  const foreignValue = (row: Row, place: Uint8Array): Uint8Array | undefined => {
    const value = stored.get(keyText(place));
    return isOf(row, value) ? undefined : value;
  };

  // The owner of a stored row may have expired, or give the row up in this transaction.
  const contested = added.flatMap((row) =>
    rows.placesOf(row).flatMap((place) => {
      const value = foreignValue(row, place);
      return value === undefined ? [] : [{ place, owner: rows.entryKeyOf(value) }];
    }),
  );
  const owners = contested.length === 0 ? [] : await read(contested.map(({ owner }) => owner));
  const holders = new Map(contested.map(({ place }, at) => [keyText(place), rows.rowAt(place, owners[at])]));

  // Every place is written, for the sake of the conflict. Another entry's row is written as it is; during a build even a removal may meet one.
  const writes = new Map<string, BufferedWrite>();
  for (const row of [...removed, ...added]) {
    for (const key of rows.placesOf(row)) {
      const isGivenUp = writes.has(keyText(key)) && writes.get(keyText(key))?.value === undefined;
      if (!isGivenUp) writes.set(keyText(key), { key, value: foreignValue(row, key) });
    }
  }
  for (const row of added) {
    const free: Uint8Array[] = [];
    const rivals: Row[] = [];
    for (const place of rows.placesOf(row)) {
      const holder = holders.get(keyText(place));
      if (holder === undefined || isOf(row, holder.value)) free.push(place);
      else rivals.push(holder);
    }
    const key = free.find((place) => isOf(row, stored.get(keyText(place)))) ?? free[0];
    const equal = rivals.find(({ variant }) => variant === row.variant);
    if (equal !== undefined || key === undefined) throw duplicateOf(rows, equal ?? (rivals[0] as Row), row);
    holders.set(keyText(key), row);
    writes.set(keyText(key), { key, value: row.value });
  }
  return [...writes.values()];
}

function duplicateOf(rows: IndexRows, holder: Row, { parts, value }: Row): DuplicateError {
  const keys = [rows.entryKeyOf(holder.value), rows.entryKeyOf(value)] as const;
  return new DuplicateError(rows, keys, shown(parts.length === 1 ? parts[0] : parts));
}
