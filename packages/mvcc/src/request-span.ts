// Which keys of a request a split by load should keep together.
import type { kvrpcpb } from '@flotilla/protocol';
import { type KeySpan, type RequestMeter, sampledKeyBytes } from '@flotilla/raftstore';
import { collectionOfEntry, collectionPrefix, compareKeys, isEntryKey } from '@flotilla/region';
import { clusterKeyOf, queueCollectionPrefix } from '@flotilla/txn-format';

/**
 * The span of the users' keys that belong together with `drawn`, as keys of the cluster.
 *
 * A queue counts as one key, since each of its steps is a transaction across its records. The rows of indexes and the queues lie apart from
 * the entries that they are written with, so their load counts where they lie. `notePrewrite` counts what it costs to part them.
 */
export function spanOfRequest(keys: readonly Uint8Array[], drawn: Uint8Array): KeySpan {
  const apart = placeApart(drawn);
  if (apart !== undefined) return spanOfKeys(apart, []);
  return spanOfKeys(
    drawn,
    keys.filter((key) => placeApart(key) === undefined),
  );
}

/**
 * Tells the meter what a region boundary among the keys of a prewrite adds, and among those of its whole transaction. A commit in several
 * requests counts once, at its primary key. A checked read counts too, since a boundary between it and a write costs the same two phases.
 */
export function notePrewrite(meter: RequestMeter | undefined, request: kvrpcpb.PrewriteRequest): void {
  const { extent, mutations, primaryLock, reads, secondaries, tryOnePc } = request;
  const [first] = mutations;
  if (first === undefined) return;
  const isWhole = tryOnePc || reads !== undefined;
  const hasReads = reads !== undefined && reads.keys.length + reads.ranges.length > 0;
  meter?.noteCommit?.(isWhole ? 'transaction' : 'part', Math.max(mutations.length, hasReads ? 2 : 0), () => {
    const read = reads === undefined ? [] : [...reads.keys, ...reads.ranges.map(({ startKey }) => startKey)];
    return spanOfKeys(first.key, [...mutations.map(({ key }) => key), ...read]);
  });
  if (isWhole) return;
  const keyCount = extent === undefined ? 1 + secondaries.length : Math.max(2, extent.writes);
  const others = extent === undefined ? secondaries : [extent.firstKey, extent.lastKey];
  meter?.noteCommit?.('transaction', keyCount, () => spanOfKeys(primaryLock, others));
}

/** The span of some users' keys, as keys of the cluster. */
export function spanOfKeys(one: Uint8Array, others: readonly Uint8Array[]): KeySpan {
  let first = one;
  let last = one;
  for (const key of others) {
    if (compareKeys(key, first) < 0) first = key;
    else if (compareKeys(key, last) > 0) last = key;
  }
  return [clusterKeyOf(first.subarray(0, sampledKeyBytes)), clusterKeyOf(last.subarray(0, sampledKeyBytes))];
}

/** Each get of a request counts for its own key. A cut between gets costs them no round trip, since regions are read side by side. */
export function spanOfKey(_keys: readonly Uint8Array[], key: Uint8Array): KeySpan {
  return spanOfRequest([], key);
}

/** A scan counts where it starts: most scans end at their limit, long before their range does. */
export function spanOfScan(_ranges: readonly kvrpcpb.ReadRange[], { startKey }: kvrpcpb.ReadRange): KeySpan {
  return spanOfRequest([], startKey);
}

/** The key that stands for a record of a queue or of an index; `undefined` for any other key. */
function placeApart(key: Uint8Array): Uint8Array | undefined {
  if (!isEntryKey(key)) return undefined;
  const name = collectionOfEntry(key);
  if (name === undefined) return key;
  return name.startsWith(queueCollectionPrefix) ? collectionPrefix(name) : undefined;
}
