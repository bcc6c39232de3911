// Finds the regions of a key as a person types it. Raw keys, transactional keys and each collection lie in different places, and the text
// does not always tell which is meant. So the key is looked up, and each match says what the text was taken for.
import { KeySpace, rawKeyPrefix } from '@flotilla/client';
import { collectionPrefix, groupOfRange, groupRange, prefixEnd, successorOf } from '@flotilla/region';
import { clusterKeyOf, kindsOf, sampleOf, searchKey, shownEntryKey, shownKey } from '@flotilla/transaction';
import type { RegionSearch } from '../api/regions.ts';
import type { ClusterAccess } from '../cluster/cluster-access.ts';
import { type Allows, readsPrefix } from '../data/key-permission.ts';
import { queueOf } from '../data/key-spaces.ts';
import { keyOfTupleText } from '../data/typed-tuple.ts';

/** A range of the cluster's keys, and what it is to the user. */
interface Place {
  readonly what: string;
  readonly start: Uint8Array;
  readonly end: Uint8Array;
}

const rawKeys = new KeySpace(rawKeyPrefix);
const noKey = new Uint8Array(0);
const mostRegions = 10_000;

/**
 * The regions of `text`: a key of any kind, `COLLECTION/KEY`, the beginning of either, or the name of a collection, a queue or a machine. `lookups` ends the reads of
 * data, whose region may be the one that is down; the scheduler is asked all the same.
 */
export async function searchRegions(
  access: ClusterAccess,
  text: string,
  allows: Allows,
  lookups: AbortSignal,
): Promise<RegionSearch> {
  const mayRead = (name: string): boolean => allows(readsPrefix(name, noKey));
  const found = await Promise.all([
    namedPlaces(access, text, mayRead, lookups),
    existingPlaces(access, text, mayRead, lookups),
    machinePlaces(access, text),
  ]).then((places) => places.flat());
  const key = keyOfText(text);
  const start = rawKeys.inner(key);
  const guess = { what: `raw keys that begin with ${shownKey(key)}`, start, end: prefixEnd(start) };
  const matches = (found.length === 0 ? [guess] : found).map(async ({ end, start, what }) => {
    const regions = await access.cluster.schedulerClient.scanRegions(start, end, mostRegions, access.closing);
    return { what, regionIds: regions.map(({ region }) => region.id) };
  });
  return { matches: await Promise.all(matches), isGuess: found.length === 0, isComplete: !lookups.aborted };
}

/** The places in the collections whose name the text begins with, and the queue of that name. */
async function namedPlaces(
  access: ClusterAccess,
  text: string,
  mayRead: (name: string) => boolean,
  signal: AbortSignal,
): Promise<Place[]> {
  // If the list cannot be read, the text is taken at its word.
  const typedName = text.includes('/') ? text.split('/', 1) : [];
  const names = await access.transactions.collections({ signal }).catch(() => typedName);
  const named = names.filter((name) => `${text}/`.startsWith(`${name}/`) && mayRead(name));
  const places = named.map(async (name): Promise<Place> => {
    const rest = text.slice(name.length + 1);
    if (rest === '') return transactionalRange(`the collection ${name}`, collectionPrefix(name), prefixEnd);
    const collection = access.collection(name);
    const hasTuples = await sampleOf(collection, { signal }).then(
      (sample) => kindsOf(sample).keys === 'tuple',
      () => rest.startsWith('['),
    );
    const key = (hasTuples ? tupleOf(rest) : undefined) ?? keyOfText(rest);
    if (await collection.has(key, { signal }).catch(() => false)) return entryPlace(name, key);
    const what = key.length === 0 ? `the collection ${name}` : `keys of ${name} that begin with ${shownEntryKey(key)}`;
    return transactionalRange(what, Buffer.concat([collectionPrefix(name), key]), prefixEnd);
  });
  const queue = names.find((name) => queueOf(name) === text && mayRead(name));
  const ofQueue =
    queue === undefined ? [] : [transactionalRange(`the queue ${text}`, collectionPrefix(queue), prefixEnd)];
  return [...(await Promise.all(places)), ...ofQueue];
}

/** The groups of the machine of that name. Each that is in use has a region of its own. */
async function machinePlaces({ closing, cluster }: ClusterAccess, name: string): Promise<Place[]> {
  const start = groupRange({ name, number: 0 }).startKey;
  const regions = await cluster.schedulerClient.scanRegions(start, prefixEnd(start.slice(0, -1)), mostRegions, closing);
  return regions.flatMap(({ region }) => {
    const group = groupOfRange(region);
    if (group?.name !== name) return [];
    return [{ what: `group ${group.number} of the machine ${name}`, start: region.startKey, end: region.endKey }];
  });
}

/** The places that have the whole text as a key. */
async function existingPlaces(
  { client, transactions }: ClusterAccess,
  text: string,
  mayRead: (name: string) => boolean,
  signal: AbortSignal,
): Promise<Place[]> {
  const key = keyOfText(text);
  const inRaw = async (): Promise<Place[]> => {
    if ((await client.get(key, { signal }).catch(() => undefined)) === undefined) return [];
    const start = rawKeys.inner(key);
    return [{ what: `the raw key ${shownKey(key)}`, start, end: successorOf(start) }];
  };
  const inTransactions = async (sought: Uint8Array | undefined): Promise<Place[]> => {
    if (sought === undefined) return [];
    const includes = (name: string | undefined): boolean => name === undefined || mayRead(name);
    const { collections, isTransactional } = await searchKey(transactions, sought, { includes, signal });
    const outside = transactionalRange(`the transactional key ${shownKey(sought)}`, sought, successorOf);
    return [...collections.map((name) => entryPlace(name, sought)), ...(isTransactional ? [outside] : [])];
  };
  return (await Promise.all([inRaw(), inTransactions(key), inTransactions(tupleOf(text))])).flat();
}

function entryPlace(name: string, key: Uint8Array): Place {
  const stored = Buffer.concat([collectionPrefix(name), key]);
  return transactionalRange(`the key ${shownEntryKey(key)} of ${name}`, stored, successorOf);
}

function transactionalRange(what: string, key: Uint8Array, endOf: (key: Uint8Array) => Uint8Array): Place {
  return { what, start: clusterKeyOf(key), end: clusterKeyOf(endOf(key)) };
}

/** Reads a key as `shownKey` writes it. */
function keyOfText(text: string): Uint8Array {
  return /^0x(?:[0-9a-f]{2})+$/i.test(text) ? Uint8Array.fromHex(text.slice(2)) : Buffer.from(text);
}

function tupleOf(text: string): Uint8Array | undefined {
  try {
    return keyOfTupleText(text);
  } catch {
    // The text is then a key as it stands.
    return undefined;
  }
}
