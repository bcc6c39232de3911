import { KeySpace, type Pair, type RawClient, rawKeyPrefix } from '@flotilla/client';
import { collectionPrefix, compareKeys, prefixEnd, successorOf } from '@flotilla/region';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { clusterKeyOf, type Entry, orderOfTexts, path, structuredText, tupleTextOf } from '@flotilla/transaction';
import type { DataPage, DataRegion, DataValue, EntryFacts, PairView } from '../api/data.ts';
import type { ByteCollection } from '../cluster/cluster-access.ts';
import { fieldsOf, listedFieldsOf } from './document-fields.ts';
import { type EntrySelection, lookupOf, whereOf } from './entry-selection.ts';

const pairsOfPage = 100;
/** The number of leading bytes of a value that a list shows. */
const shownBytes = 256;

/** One page of the keys that begin with `prefix`, behind `after` unless that is empty. */
export async function readData(
  client: RawClient,
  prefix: Uint8Array,
  after: Uint8Array,
): Promise<Omit<DataPage, 'isEditable'>> {
  // Only the prefix was checked against the permissions, so a cursor before it must not widen the range.
  const start = after.length === 0 || compareKeys(after, prefix) < 0 ? prefix : successorOf(after);
  return pageOf(client.scan({ start, end: prefixEnd(prefix), limit: pairsOfPage + 1 }), () => ({}));
}

/** One page of the selected entries, behind the previous page's last key unless `after` is empty. */
export function readEntries(
  collection: ByteCollection,
  selection: EntrySelection,
): Promise<Omit<DataPage, 'isEditable'>> {
  const { after, column, index, offset, orderBy, prefix, reverse, total } = selection;
  if (orderBy.length > 0 || (column ?? offset) !== undefined || total) return readListing(collection, selection);
  if (index !== undefined) return readByIndex(collection, index, selection);
  const rest = after.length === 0 ? {} : reverse ? { end: after } : { after };
  const range = { prefix, reverse, limit: pairsOfPage + 1, ...rest, ...whereOf(selection) };
  return pageOf(collection.scan(range), listedFactsOf);
}

async function readListing(
  collection: ByteCollection,
  selection: EntrySelection,
): Promise<Omit<DataPage, 'isEditable'>> {
  const { column, fields, index, last, offset, prefix, reverse } = selection;
  const ofColumn = column === undefined ? [] : [{ [path(column)]: 'asc' } as const];
  const orderBy = [...ofColumn, ...orderOfTexts(selection.orderBy)];
  const asked = {
    ...whereOf(selection),
    orderBy,
    offset,
    total: selection.total,
    reverse,
    cursor: last[0],
    limit: pairsOfPage,
  };
  const { cursor, entries, total } = await (index === undefined
    ? collection.page({ ...asked, prefix })
    : collection.by(index).page({ ...asked, ...(await lookupOf(collection, index, fields)).range }));
  return {
    ...(await pageOf(entries, listedFactsOf)),
    ...(cursor !== undefined && { hasMore: true, last: [cursor] }),
    ...(total !== undefined && { total }),
  };
}

async function readByIndex(
  collection: ByteCollection,
  index: string,
  selection: EntrySelection,
): Promise<Omit<DataPage, 'isEditable'>> {
  const { fields, last, reverse } = selection;
  const { range } = await lookupOf(collection, index, fields);
  const { cursor, entries } = await collection
    .by(index)
    .page({ ...range, reverse, ...whereOf(selection), cursor: last[0], limit: pairsOfPage });
  const page = await pageOf(entries, listedFactsOf);
  return cursor === undefined ? page : { ...page, hasMore: true, last: [cursor] };
}

/** The whole value of a collection's key, with its version and expiry. */
export async function readEntry(collection: ByteCollection, key: Uint8Array): Promise<DataValue> {
  const entry = await collection.getEntry(key);
  return entry === undefined
    ? { value: null }
    : { value: base64(entry.value), ...factsOf(entry, structuredText(entry.value, 80), fieldsOf(entry.value)) };
}

/** One entry as a list shows it. */
export async function readListedEntry(collection: ByteCollection, key: Uint8Array): Promise<PairView | null> {
  const entry = await collection.getEntry(key);
  return (await pageOf(entry === undefined ? [] : [entry], listedFactsOf)).pairs[0] ?? null;
}

/** The whole value of a key. */
export async function readValue(client: RawClient, key: Uint8Array): Promise<DataValue> {
  const value = await client.get(key);
  return { value: value === undefined ? null : base64(value) };
}

/** The region whose range contains a user's key, whether the key exists or not. */
export async function readRegionOfKey(
  scheduler: SchedulerClient,
  collection: string | undefined,
  key: Uint8Array,
): Promise<DataRegion> {
  const found = await scheduler.getRegion(
    collection === undefined
      ? new KeySpace(rawKeyPrefix).inner(key)
      : clusterKeyOf(Buffer.concat([collectionPrefix(collection), key])),
  );
  return { regionId: found?.region.id ?? null };
}

async function pageOf<Found extends Pair>(
  scan: AsyncIterable<Found> | Iterable<Found>,
  factsOfPair: (pair: Found) => EntryFacts,
): Promise<Omit<DataPage, 'isEditable'>> {
  const pairs: PairView[] = [];
  for await (const pair of scan) {
    const shown = base64(pair.value.subarray(0, shownBytes));
    pairs.push({ key: base64(pair.key), value: shown, valueBytes: pair.value.length, ...factsOfPair(pair) });
  }
  return { pairs: pairs.slice(0, pairsOfPage), hasMore: pairs.length > pairsOfPage };
}

function listedFactsOf(entry: Entry<Uint8Array, Uint8Array>): EntryFacts {
  const text = structuredText(entry.value);
  const beginning = text !== undefined && text.length > shownBytes ? `${text.slice(0, shownBytes)}…` : text;
  return factsOf(entry, beginning, listedFieldsOf(entry.value));
}

function factsOf(
  { expiresAt, key, version }: Entry<Uint8Array, Uint8Array>,
  structured: string | undefined,
  fields: EntryFacts['fields'],
): EntryFacts {
  const tuple = tupleTextOf(key);
  return {
    version,
    ...(expiresAt === undefined ? {} : { expiresAtMs: expiresAt.getTime() }),
    ...(tuple === undefined ? {} : { tuple }),
    ...(structured === undefined ? {} : { structured }),
    ...(fields === undefined ? {} : { fields }),
  };
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('base64');
}
