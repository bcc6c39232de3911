// Where to split the rest of a long pushdown scan, so that two threads read one region. The split is a guess from the keys alone: a part that turns
// out to be the larger one is split again, and an empty one costs one request.
import type { kvrpcpb } from '@flotilla/protocol';
import { pooledUserKeyOf } from '@flotilla/txn-format';
import { rangeWithin } from '../records/key-walk.ts';
import type { RecordSnapshot } from '../region-storage.ts';

/** The bytes behind the common beginning of two keys that count for their middle. */
const digits = 6;

/** A user's key half-way from `passed` to the last key that a scan would reach in its region; empty if there is none. */
export async function middleKeyOf(
  snapshot: RecordSnapshot,
  { endKey, reverse, startKey }: kvrpcpb.ScanRequest,
  passed: Uint8Array,
): Promise<Uint8Array> {
  const range = rangeWithin(snapshot, startKey, endKey);
  const [record] = await snapshot.scan('write', { ...range, limit: 1, maxBytes: 1, isReverse: !reverse });
  const last = record && pooledUserKeyOf(record.key);
  return last === undefined ? new Uint8Array(0) : keyBetween(passed, last);
}

/** The mean of two keys, read as fractions. */
export function keyBetween(one: Uint8Array, other: Uint8Array): Uint8Array {
  let common = 0;
  while (common < one.length && one[common] === other[common]) common += 1;
  const numberOf = (key: Uint8Array): number => {
    const padded = Buffer.alloc(digits);
    padded.set(key.subarray(common, common + digits));
    return padded.readUIntBE(0, digits);
  };
  const middle = Buffer.alloc(common + digits);
  middle.set(one.subarray(0, common));
  middle.writeUIntBE(Math.floor((numberOf(one) + numberOf(other)) / 2), common, digits);
  return middle;
}
