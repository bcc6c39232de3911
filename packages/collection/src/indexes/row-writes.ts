// Which rows a transaction writes for its changes of entries. It takes no locks: two transactions that disagree about a row both
// write that row, so one of them meets a write conflict. That goes for two writers of one unique value, and for a writer and a build.
import { compareKeys, keyText } from '@flotilla/region';
import { type BufferedWrite, type BytePair, maxPresumedValueBytes, type PresumedStates } from '@flotilla/txn-client';
import { type IndexRows, indexedEntry, type Row } from '@flotilla/txn-format';
import { shown } from '../call-options.ts';
import { DuplicateError } from './duplicate-error.ts';
import { checkRows } from './index-row.ts';

/** Reads stored keys. */
export type ReadPairs = (keys: readonly Uint8Array[]) => Promise<readonly (BytePair | undefined)[]>;

/** The rows of one entry before and after a transaction. */
export interface RowChange {
  readonly before: readonly Row[];
  readonly after: readonly Row[];
}

/** How the writer of rows learns what is stored. */
export interface RowSource {
  /** Sees the transaction's snapshot with its own writes of entries. */
  readonly read: ReadPairs;
  /** With these, the places of a unique index are presumed to hold the former rows of the changed entries, and no others. */
  readonly presumptions?: Pick<PresumedStates, 'add'> | undefined;
  /** Whether a row that stays as it is counts as added. */
  readonly writesKeptRows?: boolean | undefined;
}

/**
 * The writes of rows for changes of different entries.
 *
 * @throws {TransactionError} with code `duplicate`, or `invalidArgument` for an entry whose rows break a limit.
 */
export async function rowWrites(
  rows: IndexRows,
  changes: readonly RowChange[],
  source: RowSource,
): Promise<BufferedWrite[]> {
  const removed: Row[] = [];
  const added: Row[] = [];
  for (const { after, before } of changes) {
    const former = new Map(before.map((row) => [nameOf(row), row]));
    const addedBefore = added.length;
    for (const row of after) {
      const name = nameOf(row);
      const kept = former.get(name);
      former.delete(name);
      if (kept === undefined || source.writesKeptRows === true || compareKeys(kept.value, row.value) !== 0)
        added.push(row);
    }
    if (added.length > addedBefore) checkRows(rows, after);
    // An entry from before the index may have a row that is too long to exist. The build fails on it, unless it has changed by then.
    for (const row of former.values()) if (rows.fits(row)) removed.push(row);
  }
  if (!rows.index.unique) return [...removed.map(({ key }) => ({ key, value: undefined })), ...added];
  const touched = [...added, ...removed];
  const stored = presumedRows(touched, changes, source) ?? (await storedRows(rows, touched, source));
  return uniqueWrites(rows, removed, added, stored, source.read);
}

/** The values at the places of some rows, by the `keyText` of each place. */
type StoredRows = ReadonlyMap<string, Uint8Array | undefined>;

async function storedRows(rows: IndexRows, touched: readonly Row[], { read }: RowSource): Promise<StoredRows> {
  const places = touched.flatMap((row) => rows.placesOf(row));
  const found = await read(places);
  return new Map(places.map((place, at) => [keyText(place), found[at]?.value]));
}

/** `undefined` where the rows have to be read. Nobody can guess at which of its two places a row with a variant lies. */
function presumedRows(
  touched: readonly Row[],
  changes: readonly RowChange[],
  { presumptions }: RowSource,
): StoredRows | undefined {
  if (presumptions === undefined) return undefined;
  const former = changes.flatMap(({ before }) => before);
  const isOdd = ({ value, variant }: Row) => variant !== '' || value.length > maxPresumedValueBytes;
  if (touched.some(isOdd) || former.some(isOdd)) return undefined;
  const stored = new Map(former.map(({ key, value }) => [keyText(key), value]));
  for (const { key } of touched) {
    const value = stored.size === 0 ? undefined : stored.get(keyText(key));
    presumptions.add(key, value && { key, value });
  }
  return stored;
}

/** Differs between rows with different fields. */
function nameOf({ key, variant }: Row): string {
  return keyText(key) + variant;
}

async function uniqueWrites(
  rows: IndexRows,
  removed: readonly Row[],
  added: readonly Row[],
  stored: StoredRows,
  read: ReadPairs,
): Promise<BufferedWrite[]> {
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
  const ownerKeys = new Map(contested.map(({ owner }) => [keyText(owner), owner]));
  const owners = contested.length === 0 ? [] : await read([...ownerKeys.values()]);
  const owned = new Map(owners.flatMap((pair) => (pair ? [[keyText(pair.key), rows.rowsOf(indexedEntry(pair))]] : [])));
  const holders = new Map(
    contested.map(({ owner, place }) => [keyText(place), rows.rowAt(place, owned.get(keyText(owner)) ?? [])]),
  );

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
