// Which keys of a request a split by load should keep together.
import type { kvrpcpb } from '@flotilla/protocol';
import { type KeySpan, sampledKeyBytes } from '@flotilla/raftstore';
import { collectionPrefix, compareKeys, isEntryKey, splitEntryKey } from '@flotilla/region';
import { clusterKeyOf, queueCollectionPrefix } from '@flotilla/txn-format';

/**
 * The span of the users' keys that belong together with `drawn`, as keys of the cluster.
 *
 * A queue counts as one key, since each of its steps is a transaction across its records. The rows of indexes and the queues lie apart from
 * the entries that they are written with. Counting them with those entries would keep every application that has them in one region.
 */
export function spanOfRequest(keys: readonly Uint8Array[], drawn: Uint8Array): KeySpan {
  const apart = placeApart(drawn);
  let first = apart ?? drawn;
  let last = first;
  for (const key of apart === undefined ? keys : []) {
    const isBefore = compareKeys(key, first) < 0;
    if ((!isBefore && compareKeys(key, last) <= 0) || placeApart(key) !== undefined) continue;
    if (isBefore) first = key;
    else last = key;
  }
  return [clusterKeyOf(first.subarray(0, sampledKeyBytes)), clusterKeyOf(last.subarray(0, sampledKeyBytes))];
}

/** Each get of a request counts for its own key. A cut between gets costs them no round trip, since regions are read side by side. */
export function spanOfGet(_gets: readonly kvrpcpb.GetRequest[], { key }: kvrpcpb.GetRequest): KeySpan {
  return spanOfRequest([], key);
}

/** A scan counts where it starts: most scans end at their limit, long before their range does. */
export function spanOfScan(_ranges: readonly kvrpcpb.ReadRange[], { startKey }: kvrpcpb.ReadRange): KeySpan {
  return spanOfRequest([], startKey);
}

/** The key that stands for a record of a queue or of an index; `undefined` for any other key. */
function placeApart(key: Uint8Array): Uint8Array | undefined {
  if (!isEntryKey(key)) return undefined;
  const name = splitEntryKey(key)?.name;
  if (name === undefined) return key;
  return name.startsWith(queueCollectionPrefix) ? collectionPrefix(name) : undefined;
}
