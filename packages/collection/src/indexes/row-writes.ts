// Which rows a transaction writes for its changes of entries. It takes no locks: two transactions that disagree about a row both
// write that row, so one of them meets a write conflict. That goes for two writers of one unique value, and for a writer and a build.
import { compareKeys, keyText } from '@flotilla/region';
import { type AssumedStates, type BufferedWrite, type BytePair, maxPreconditionValueBytes } from '@flotilla/txn-client';
import {
  addChangedRows,
  type ChangedRows,
  type IndexRows,
  indexedEntry,
  type Row,
  type RowChange,
} from '@flotilla/txn-format';
import { DuplicateError } from './duplicate-error.ts';
import { checkRows } from './index-row.ts';

/** Reads stored keys. */
export type ReadPairs = (keys: readonly Uint8Array[]) => Promise<readonly (BytePair | undefined)[]>;

/** How the writer of rows learns what is stored. */
export interface RowSource {
  /** Sees the transaction's snapshot with its own writes of entries. */
  readonly read: ReadPairs;
  /** With these, the places of a unique index are assumed to hold the former rows of the changed entries, and no others. */
  readonly preconditions?: Pick<AssumedStates, 'add'> | undefined;
}

/** The rows that the changes of different entries remove from one index, or add to it. No row is kept that stays as it is. */
export class IndexChanges implements ChangedRows {
  readonly rows: IndexRows;
  readonly removed: Row[] = [];
  readonly added: Row[] = [];
  /** In a unique index, the rows that the entries had at the places which they change. */
  readonly former: Row[] = [];

  constructor(rows: IndexRows) {
    this.rows = rows;
  }

  /** Takes the change of an entry, and returns the rows in which it differs. @throws {TransactionError} with code `invalidArgument` if those break a limit. */
  add(change: RowChange): ChangedRows {
    const changed: ChangedRows = { removed: [], added: [] };
    addChangedRows(changed, this.rows, change);
    if (changed.added.length > 0) checkRows(this.rows, change.after);
    this.removed.push(...changed.removed);
    this.added.push(...changed.added);
    if (this.rows.index.unique && change.before.length > 0) {
      const names = new Set([...changed.removed, ...changed.added].map(({ name }) => name));
      this.former.push(...change.before.filter(({ name }) => names.has(name)));
    }
    return changed;
  }
}

/**
 * The writes of rows for changes in some indexes. Only a unique index may have to read.
 *
 * @throws {TransactionError} with code `duplicate`.
 */
export function rowWrites(
  indexes: readonly IndexChanges[],
  source: RowSource,
): BufferedWrite[] | Promise<BufferedWrite[]> {
  const writes: BufferedWrite[] = [];
  const unique: IndexChanges[] = [];
  for (const changed of indexes) {
    if (changed.rows.index.unique) unique.push(changed);
    else {
      for (const { key } of changed.removed) writes.push({ key, value: undefined });
      for (const row of changed.added) writes.push(row);
    }
  }
  if (unique.length === 0) return writes;
  return Promise.all(unique.map((changed) => checkedWrites(changed, source))).then((lists) => writes.concat(...lists));
}

/** The writes for a unique index. */
async function checkedWrites(
  { added, former, removed, rows }: IndexChanges,
  source: RowSource,
): Promise<BufferedWrite[]> {
  const touched = added.concat(removed);
  const assumed = assumedRows(touched, former, source);
  // New entries with different fields, as in a backfill, need no decision.
  if (assumed?.size === 0 && new Set(added.map(({ name }) => name)).size === added.length) return added;
  const stored = assumed ?? (await storedRows(rows, touched, source));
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
function assumedRows(
  touched: readonly Row[],
  former: readonly Row[],
  { preconditions }: RowSource,
): StoredRows | undefined {
  if (preconditions === undefined) return undefined;
  const isOdd = ({ value, variant }: Row) => variant !== '' || value.length > maxPreconditionValueBytes;
  if (touched.some(isOdd) || former.some(isOdd)) return undefined;
  const stored = new Map(former.map(({ name, value }) => [name, value]));
  for (const { key, name } of touched) {
    const value = stored.get(name);
    preconditions.add(key, value && { key, value }, name);
  }
  return stored;
}

/** A key at which a row may be stored, with its `keyText`. */
type Place = Pick<Row, 'key' | 'name'>;

function placesOf(rows: IndexRows, row: Row): readonly Place[] {
  return row.variant === '' ? [row] : rows.placesOf(row).map((key) => ({ key, name: keyText(key) }));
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
  const foreignValue = (row: Row, { name }: Place): Uint8Array | undefined => {
    const value = stored.get(name);
    return isOf(row, value) ? undefined : value;
  };

  // Every place is written, for the sake of the conflict. Another entry's row is written as it is; during a build even a removal may meet one.
  const writes = new Map<string, BufferedWrite>();
  const contested: Contested[] = [];
  for (const [at, row] of [...removed, ...added].entries()) {
    for (const place of placesOf(rows, row)) {
      const value = foreignValue(row, place);
      if (value !== undefined && at >= removed.length) contested.push({ place, owner: rows.entryKeyOf(value) });
      const earlier = writes.get(place.name);
      const isGivenUp = earlier !== undefined && earlier.value === undefined;
      if (!isGivenUp) writes.set(place.name, { key: place.key, value });
    }
  }
  const holders = await holdersOf(rows, contested, read);
  for (const row of added) {
    const free: Place[] = [];
    const rivals: Row[] = [];
    for (const place of placesOf(rows, row)) {
      const holder = holders.get(place.name);
      if (holder === undefined || isOf(row, holder.value)) free.push(place);
      else rivals.push(holder);
    }
    const place = free.find(({ name }) => isOf(row, stored.get(name))) ?? free[0];
    const equal = rivals.find(({ variant }) => variant === row.variant);
    if (equal !== undefined || place === undefined) throw duplicateOf(rows, equal ?? (rivals[0] as Row), row);
    holders.set(place.name, row);
    writes.set(place.name, { key: place.key, value: row.value });
  }
  return [...writes.values()];
}

/** A place that a new row needs, and the key of the other entry whose row is stored there. */
interface Contested {
  readonly place: Place;
  readonly owner: Uint8Array;
}

/** The rows that their owners still have, by the names of their places. An owner may have expired, or give its row up in this transaction. */
async function holdersOf(
  rows: IndexRows,
  contested: readonly Contested[],
  read: ReadPairs,
): Promise<Map<string, Row | undefined>> {
  if (contested.length === 0) return new Map();
  const ownerKeys = new Map(contested.map(({ owner }) => [keyText(owner), owner]));
  const owners = await read([...ownerKeys.values()]);
  const owned = new Map(owners.flatMap((pair) => (pair ? [[keyText(pair.key), rows.rowsOf(indexedEntry(pair))]] : [])));
  return new Map(
    contested.map(({ owner, place }) => [place.name, rows.rowAt(place.key, owned.get(keyText(owner)) ?? [])]),
  );
}

function duplicateOf(rows: IndexRows, holder: Row, { value }: Row): DuplicateError {
  const keys = [rows.entryKeyOf(holder.value), rows.entryKeyOf(value)] as const;
  return new DuplicateError(rows, keys);
}
