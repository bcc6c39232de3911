// Calls on ranges of a collection, which go from region to region.
import { currentCall } from '@flotilla/client';
import { weightOfRange } from '@flotilla/client/routing';
import { flotillapb, kvrpcpb, type metapb } from '@flotilla/protocol';
import {
  collectionOfIndexRange,
  collectionPrefix,
  compareKeys,
  entriesPrefix,
  prefixEnd,
  splitEntryKey,
  successorOf,
} from '@flotilla/region';
import {
  type BytePair,
  type ByteRange,
  byTransaction,
  CallTime,
  type ClientDependencies,
  type NearbyReader,
  reservationIn,
  SnapshotReader,
  toTransactionError,
  yieldTo,
  yieldToReservation,
} from '@flotilla/txn-client';
import { clusterKeyOf, userKeyOf } from '@flotilla/txn-format';
import { type CollectionCallOptions, callOptions, checkOptions } from '../call-options.ts';
import type { StoredRange } from './collection-shape.ts';
import { type GappedRange, stretchesOf } from './stretches.ts';
import { freshReader, withinTime } from './timed-call.ts';

/** The items of a snapshot, by default of a new one. Its versions are kept from garbage collection for as long as the caller reads on. */
export async function* scanEntries<Item>(
  deps: ClientDependencies,
  given: SnapshotReader | undefined,
  range: GappedRange,
  options: CollectionCallOptions & { readonly limit: number },
  itemOf: (pair: BytePair) => Item,
): AsyncGenerator<Item> {
  const firstPairs = Number.isFinite(options.limit) ? options.limit : 128;
  const stretches = stretchesOf(range);
  // Most collections have no bigints in their keys, which the answer for the numbers then tells.
  const [numbers, bigints] = (range.isReverse ? stretches.toReversed() : stretches) as [ByteRange, StoredRange?];
  const first = bigints === undefined ? numbers : { ...numbers, probe: bigints };
  const reader =
    given ?? (await withinTime(deps, options, (time) => SnapshotReader.forScan(first, firstPairs, deps, time)));
  const parts = given === undefined && reader.isProbeEmpty ? [numbers] : stretches;
  using use = deps.followUse(reader).keepOpen();
  const timeOfPage = () => new CallTime(deps, options);
  let left = options.limit;
  if (left === 0) return;
  try {
    for (const part of parts)
      for await (const page of reader.scan(part, timeOfPage, firstPairs)) {
        for (const pair of page) {
          use.note();
          if (options.signal?.aborted === true) timeOfPage().throwIfCancelled();
          yield itemOf(pair);
          left -= 1;
          if (left === 0) return;
        }
      }
  } catch (error) {
    throw toTransactionError(error);
  }
}

/** Counts the entries of a range in one snapshot, or deletes them. */
export async function visitEntries(
  deps: ClientDependencies,
  range: StoredRange,
  deletes: boolean,
  options: CollectionCallOptions,
  nearby?: NearbyReader,
): Promise<number> {
  const reader = nearby ?? (await withinTime(deps, options, (time) => freshReader(deps, time)));
  const visit = (stretch: StoredRange) => visitStretch(deps, reader, nearby ?? deps, stretch, deletes, options);
  return (await Promise.all(stretchesOf(range).map(visit))).reduce((sum, count) => sum + count);
}

async function visitStretch(
  deps: ClientDependencies,
  reader: SnapshotReader,
  { requests }: NearbyReader | ClientDependencies,
  range: StoredRange,
  deletes: boolean,
  options: CollectionCallOptions,
): Promise<number> {
  const { version } = reader;
  const use = deps.followUse(reader);
  const end = clusterKeyOf(range.end);
  let count = 0;
  let from: Uint8Array | undefined = clusterKeyOf(range.start);
  while (from !== undefined && compareKeys(from, end) < 0) {
    const routed: Uint8Array = from;
    const bounds = { startKey: userKeyOf(routed) ?? range.start, endKey: range.end };
    let overrules: true | undefined;
    const build = (context: kvrpcpb.Context) => {
      const { passLocks } = reader;
      return kvrpcpb.VisitEntriesRequest.create({ ...bounds, context, version, deletes, passLocks, overrules });
    };
    use.note();
    from = await withinTime(deps, options, async (time) => {
      while (true) {
        const { kvVisitEntries } = flotillapb.Transactions;
        const asked = requests.byClusterKey(
          deletes ? 'clear' : 'count',
          routed,
          kvVisitEntries,
          build,
          time.options,
          undefined,
          weightOfRange(undefined),
        );
        const answer = await asked.catch((cause: unknown) => reservationIn(cause) ?? Promise.reject(cause));
        if ('reservation' in answer) {
          overrules = await yieldToReservation(answer, deps, time);
          continue;
        }
        const { region, response } = answer;
        const { errors, resumeKey } = response;
        count += response.count;
        currentCall()?.noteExamined(response.count);
        if (errors.length === 0) return resumeKey.length > 0 ? clusterKeyOf(successorOf(resumeKey)) : keyBehind(region);
        const locks = errors.flatMap(({ locked }) => locked ?? []);
        if (!deletes || locks.length === 0) await reader.settle(errors, time);
        else
          for (const own of byTransaction(locks))
            await yieldTo(own, { start: version, primary: undefined }, deps, time);
      }
    });
  }
  return count;
}

/** A commit under way ends within this time. One user's lock must not fail the listing for all. */
export const maxLockWaitMs = 1_000;

/** The names of the collections that hold keys, or a key that stays locked. */
export async function listCollections(
  deps: ClientDependencies,
  options: CollectionCallOptions = {},
  namePrefix = '',
): Promise<string[]> {
  return (await findCollections(deps, options, namePrefix)).names.sort();
}

/** The names of the collections that have or had an index, whether or not they hold keys. */
export async function listIndexedCollections(
  deps: ClientDependencies,
  options: CollectionCallOptions = {},
): Promise<string[]> {
  return (await findCollections(deps, options, '')).indexed.sort();
}

/** Each collection costs one scan for its first key, and one for its catalog of indexes. */
async function findCollections(deps: ClientDependencies, given: CollectionCallOptions, namePrefix: string) {
  const options = checkOptions('collections', given, callOptions);
  const reader = await withinTime(deps, options, (time) => freshReader(deps, time));
  const names: string[] = [];
  const indexed: string[] = [];
  const first = Buffer.concat([entriesPrefix, Buffer.from(namePrefix)]);
  for (let start: Uint8Array | undefined = first; start !== undefined;) {
    const range: ByteRange = { start, end: prefixEnd(first), isReverse: false, keysOnly: true, maxLockWaitMs };
    start = undefined;
    for await (const key of scanEntries(deps, reader, range, { ...options, limit: 1 }, (pair) => pair.key)) {
      const name = splitEntryKey(key)?.name;
      const behind = name === undefined ? key : prefixEnd(collectionPrefix(name));
      const isEntry = name !== undefined && compareKeys(behind, key) > 0;
      if (isEntry) names.push(name);
      const ofCatalog = name === undefined ? collectionOfIndexRange(key, successorOf(key)) : undefined;
      if (ofCatalog !== undefined) indexed.push(ofCatalog);
      start = isEntry ? behind : successorOf(key);
    }
  }
  return { names, indexed };
}

/** The first key of the next region; `undefined` behind the last one. */
export function keyBehind({ endKey }: metapb.Region): Uint8Array | undefined {
  return endKey.length === 0 ? undefined : endKey;
}
