// Which rows a transaction writes for its changes of entries. It takes no locks: two transactions that disagree about a row both
// write that row, so one of them meets a write conflict. That goes for two writers of one unique value, and for a writer and a build.
import { compareKeys, keyText } from '@flotilla/region';
import type { BufferedWrite, BytePair } from '@flotilla/txn-client';
import { shown } from '../call-options.ts';
import { DuplicateError } from './duplicate-error.ts';
import { type IndexRows, indexedEntry, type Row } from './index-row.ts';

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
    const isSameKey = before !== undefined && after !== undefined && compareKeys(before.key, after.key) === 0;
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
  const stored = await read([...added, ...removed].map(({ key }) => key));
  const otherOwner = (row: Row, at: number): Uint8Array | undefined => {
    const found = stored[at];
    const owner = found && rows.entryKeyOf(found.value);
    return owner !== undefined && compareKeys(owner, rows.entryKeyOf(row.value)) !== 0 ? owner : undefined;
  };
  const duplicate = (owner: Uint8Array, { parts, value }: Row) =>
    new DuplicateError(rows, [owner, rows.entryKeyOf(value)], shown(parts.length === 1 ? parts[0] : parts));

  // The owner of a row may have expired, or give the row up in this transaction.
  const contested = added.flatMap((row, at) => {
    const owner = otherOwner(row, at);
    return owner === undefined ? [] : [{ row, owner }];
  });
  const owners = contested.length === 0 ? [] : await read(contested.map(({ owner }) => owner));
  for (const [at, { owner, row }] of contested.entries()) {
    const pair = owners[at];
    const held = rows.rowOf(pair && indexedEntry(pair));
    if (held !== undefined && compareKeys(held.key, row.key) === 0) throw duplicate(owner, row);
  }
  const claims = new Map<string, Row>();
  for (const row of added) {
    const rival = claims.get(keyText(row.key));
    if (rival !== undefined) throw duplicate(rows.entryKeyOf(rival.value), row);
    claims.set(keyText(row.key), row);
  }
  // During a build the row may be another entry's. It is then written as it is, for the sake of the conflict.
  const removals = removed.map((row, at) => {
    const place = added.length + at;
    return { key: row.key, value: otherOwner(row, place) && stored[place]?.value };
  });
  return [...removals, ...added];
}
