import { KeySpace, type Pair, type RawClient, rawKeyPrefix } from '@flotilla/client';
import { collectionPrefix, compareKeys } from '@flotilla/region';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import { clusterKeyOf, type Entry, kindsOf, sampleOf, structuredText, tupleTextOf } from '@flotilla/transaction';
import type { DataKinds, DataRegion, DataValue, EntryFacts, PairView } from '../api/data.ts';
import type { ByteCollection } from '../cluster/cluster-access.ts';
import { fieldsOf, listedFieldsOf } from './document-fields.ts';

/** The number of leading bytes of a value that a list shows. */
const shownBytes = 256;
const mostFieldNames = 100;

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
  return entry === undefined ? null : listedEntryOf(entry);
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

/** A raw key as a list shows it. */
export function listedPairOf({ key, value }: Pair): PairView {
  return { key: base64(key), value: base64(value.subarray(0, shownBytes)), valueBytes: value.length };
}

/** An entry as a list shows it. */
export function listedEntryOf(entry: Entry<Uint8Array, Uint8Array>): PairView {
  return { ...listedPairOf(entry), ...listedFactsOf(entry) };
}

/** What the first and last entries of a collection tell of it. */
export async function readKinds(collection: ByteCollection): Promise<DataKinds> {
  const sample = await sampleOf(collection);
  const { keys, values } = kindsOf(sample);
  // The two ends are read at the same time, and the columns must not depend on which one answers first.
  const entries = sample.entries.toSorted((left, right) => compareKeys(left.key, right.key));
  const names = entries.flatMap(({ value }) => listedFieldsOf(value)?.map(({ name }) => name) ?? []);
  return { keys, values, fields: [...new Set(names)].slice(0, mostFieldNames) };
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
