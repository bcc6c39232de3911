// A lookup in a unique index needs no snapshot. An entry that has the fields at some moment of the call is the answer, since no other has
// them then. And there is no such entry if the row is absent at some moment, provided that the index is ready from before until after.

import { currentCall } from '@flotilla/client';
import { kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { indexCatalogKey } from '@flotilla/region';
import { assert } from '@flotilla/runtime';
import type { CallTime, ClientDependencies } from '@flotilla/txn-client';
import { clusterKeyOf, type IndexRows, maxTimestamp, RowSelection } from '@flotilla/txn-format';
import { readEntry } from '../entries/entry-calls.ts';
import { type EntryDecoder, entryGivenBy, type FoundEntry } from './found-entry.ts';

/** An index that a client has found ready, and the commit timestamp of the catalog that said so. */
export interface KnownIndex {
  readonly rows: IndexRows;
  readonly catalogCommit: bigint | undefined;
}

/** The outcome of a lookup; `pair` is `undefined` if no entry has the fields. */
export interface Lookup {
  readonly pair: FoundEntry | undefined;
}

/** Reads the latest row at `key`, which is the only place of `fields`. Resolves with `undefined` where only a snapshot can tell. */
export async function lookUpLatest(
  deps: ClientDependencies,
  shape: EntryDecoder,
  { catalogCommit, rows }: KnownIndex,
  key: Uint8Array,
  fields: readonly unknown[],
  time: CallTime,
): Promise<Lookup | undefined> {
  assert(rows.index.unique && rows.index.isReady, 'only an index that was found unique and ready needs no snapshot');
  const build = (context: kvrpcpb.Context) =>
    kvrpcpb.GetRequest.create({ context, key, version: maxTimestamp, withEntry: true });
  const { kvGet } = tinykvpb.TinyKv;
  const { response } = await deps.requests.byClusterKey('get', clusterKeyOf(key), kvGet, build, time.options);
  const { error, followed, notFound, value } = response;
  if (error !== undefined) return undefined;
  if (!notFound) currentCall()?.noteExamined(1 + (followed?.pairs.length ?? 0));
  const pair =
    followed?.pairs[0] ??
    (await readEntry(deps, notFound ? indexCatalogKey(rows.collection) : rows.entryKeyOf(value), time));
  if (notFound) return pair !== undefined && pair.commitTs === catalogCommit ? { pair: undefined } : undefined;
  // The entry may have changed since its row was read.
  const selection = new RowSelection(rows, { start: key, end: key, isReverse: false }, fields);
  const found = entryGivenBy({ key, value }, pair, selection, shape);
  return found && { pair: found };
}
