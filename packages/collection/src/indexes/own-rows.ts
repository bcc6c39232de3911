// A transaction's own writes get their rows only at the commit. Its lookups find them here, where each write is decoded once for an index.
import { collectionPrefix, compareKeys, createKeyTextMap, type KeyTextMap, keyText } from '@flotilla/region';
import type { KeyTable } from '@flotilla/txn-client';
import { type IndexRows, indexedEntry, type Row } from '@flotilla/txn-format';
import type { StoredRange } from '../entries/collection-shape.ts';

/** A transaction's writes to a collection at one moment, as one of its indexes sees them. */
export interface OwnRows {
  /** Whether the transaction has written the entry with this stored key, so that the entry's stored rows no longer count. */
  hasWritten(entryKey: Uint8Array): boolean;
  /** The rows of a range, in its order. */
  within(range: StoredRange): Iterator<Row, undefined>;
}

interface Table {
  /** The length of the journal up to which the table is complete. */
  length: number;
  /** By the `keyText` of each written entry, the places of its rows. */
  readonly places: KeyTextMap<readonly string[]>;
  /** A place is the row's key. In a unique index the entry's key follows, since two entries may share a row until the commit refuses that. */
  readonly rows: KeyTextMap<Row>;
  /** The lengths of all places. */
  bytes: number;
}

/** For each transaction, by the `keyText` of an index's prefix. */
const tables = new WeakMap<KeyTable, Map<string, Table>>();

/**
 * `undefined` where the reader has written nothing to the collection.
 *
 * @throws {TransactionError} with code `transactionTooLarge` if the transaction has no room for the rows of its entries.
 */
export function ownRowsOf(writes: KeyTable | undefined, index: IndexRows): OwnRows | undefined {
  if (writes === undefined || writes.size === 0) return undefined;
  const table = updatedTable(writes, index);
  if (table.places.size === 0) return undefined;
  // These copies share their nodes with the table until it changes.
  const places = table.places.clone();
  const rows = table.rows.clone();
  return { hasWritten: (entryKey) => places.has(keyText(entryKey)), within: (range) => rowsWithin(rows, range) };
}

function updatedTable(writes: KeyTable, index: IndexRows): Table {
  const ofTransaction = tables.get(writes) ?? new Map<string, Table>();
  const table = ofTransaction.get(keyText(index.prefix)) ?? {
    length: 0,
    bytes: 0,
    places: createKeyTextMap(),
    rows: createKeyTextMap(),
  };
  tables.set(writes, ofTransaction.set(keyText(index.prefix), table));
  const prefix = keyText(collectionPrefix(index.collection));
  for (const name of new Set(writes.journal.slice(table.length))) {
    const write = name.startsWith(prefix) ? writes.writeOf(name) : undefined;
    if (write === undefined) continue;
    for (const former of table.places.get(name) ?? []) {
      table.rows.delete(former);
      table.bytes -= former.length;
    }
    const places: string[] = [];
    for (const row of index.rowsOf(write.value && indexedEntry({ key: write.key, value: write.value }))) {
      const place = keyText(row.key) + (index.index.unique ? `\0${name}` : '');
      places.push(place);
      table.rows.set(place, row);
      table.bytes += place.length;
    }
    table.places.set(name, places);
    writes.checkRoom(table.rows.size, table.bytes);
  }
  table.length = writes.journal.length;
  return table;
}

function* rowsWithin(rows: KeyTextMap<Row>, { end, isReverse, start }: StoredRange): Generator<Row, undefined> {
  // A row's place may lie a little behind its key, and so behind the end.
  for (const [, row] of isReverse ? rows.entriesReversed(`${keyText(end)}\u{100}`) : rows.entries(keyText(start))) {
    const isBelow = compareKeys(row.key, start) < 0;
    const isAbove = compareKeys(row.key, end) >= 0;
    if (isReverse ? isBelow : isAbove) return;
    if (!isBelow && !isAbove) yield row;
  }
}
