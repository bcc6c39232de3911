// The reads of a collection that allow a stale snapshot. Each function leaves a read without `maxStaleMs` to its ordinary path.
import type { BytePair, CallTime, ClientDependencies } from '@flotilla/txn-client';
import { getNearby, NearbyReader } from '@flotilla/txn-client';
import type { ReadOptions } from '../call-options.ts';
import { readEntry } from './entry-calls.ts';

/** As `readEntry`, at the nearest replica that can answer. */
export async function readEntryNearby(
  deps: ClientDependencies,
  key: Uint8Array,
  maxStaleMs: number,
  time: CallTime,
): Promise<BytePair | undefined> {
  const response = await getNearby(deps, key, maxStaleMs, time);
  if (response === undefined) return readEntry(deps, key, time);
  const { commitTs, notFound, startTs, value } = response;
  return notFound ? undefined : { key, value, commitTs, startTs };
}

/** A reader for the entries and indexes of the collection with this prefix; `undefined` for an ordinary read. */
export function nearbyReaderOf(
  deps: ClientDependencies,
  prefix: Uint8Array,
  options: ReadOptions,
): NearbyReader | undefined {
  return NearbyReader.for(deps, options.maxStaleMs, { type: 'collection', key: prefix });
}
