// The reads that a commit takes along, so that the leader checks them in the step that commits.
import type { kvrpcpb, metapb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { holdsKey, holdsRange } from '@flotilla/txn-format';
import type { ReadRange } from '../table/reserved-keys.ts';

/** What a store takes beside the writes of one request. */
const maxKeys = 4_096;
const maxRanges = 256;
const maxBytes = 512 * 1024;

const openEnd = new Uint8Array(0);

/** A transaction's reads as a request has them; `undefined` if they are too many for one. */
export function checkedReadsOf(read: {
  readonly keys: readonly Uint8Array[];
  readonly ranges: readonly ReadRange[];
}): kvrpcpb.CheckedReads | undefined {
  const { keys } = read;
  const ranges = read.ranges
    .filter(({ end, start }) => end === undefined || compareKeys(start, end) < 0)
    .map(({ end = openEnd, start }) => ({ startKey: start, endKey: end }));
  if (keys.length > maxKeys || ranges.length > maxRanges) return undefined;
  let bytes = 0;
  for (const { length } of keys) bytes += length;
  for (const { endKey, startKey } of ranges) bytes += startKey.length + endKey.length;
  return bytes > maxBytes ? undefined : { keys, ranges };
}

/** Whether a region has all of the reads. */
export function liesIn(reads: kvrpcpb.CheckedReads | undefined, region: metapb.Region): boolean {
  if (reads === undefined) return false;
  return reads.keys.every((key) => holdsKey(region, key)) && reads.ranges.every((range) => holdsRange(region, range));
}
