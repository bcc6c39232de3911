import { kvrpcpb } from '@flotilla/protocol';
import { maxTimestamp, userKeyOf } from '@flotilla/txn-format';
import { lockInfoOf } from '../key-error.ts';
import { isMarkKey } from '../records/expiry-mark.ts';
import { rangeWithin } from '../records/key-walk.ts';
import { decodeLock } from '../records/lock-record.ts';
import { RecordCursor } from '../records/record-cursor.ts';
import type { RecordSnapshot } from '../region-storage.ts';

/** Which locks are wanted: those of one transaction, or of all that began up to `maxVersion`. */
export interface LockQuery {
  readonly only?: bigint;
  readonly maxVersion?: bigint;
  readonly startKey?: Uint8Array;
  readonly endKey?: Uint8Array;
  readonly limit: number;
  /** After about this many locks and marks the answer has a `resumeKey`. */
  readonly maxRecords?: number | undefined;
}

const noKey = new Uint8Array(0);

/** Locks of a region, in the order of their keys. */
export async function scanLocks(snapshot: RecordSnapshot, query: LockQuery): Promise<kvrpcpb.ScanLocksResponse> {
  const { endKey = noKey, limit, maxVersion = maxTimestamp, only, startKey = noKey } = query;
  const range = rangeWithin(snapshot, startKey, endKey);
  const cursor = new RecordCursor(snapshot, 'lock', { ...range, isReverse: false, pagePairs: 256 });
  const locks: kvrpcpb.LockInfo[] = [];
  // A key has up to two records, and the next request has to begin at a later key.
  const maxRecords = Math.max(2, query.maxRecords ?? Number.POSITIVE_INFINITY);
  for (let passed = 0; locks.length < limit; passed += 1) {
    if (cursor.needsLoad) await cursor.load();
    const record = cursor.current;
    if (record === undefined) break;
    const resumeKey = passed >= maxRecords ? userKeyOf(record.key) : undefined;
    if (resumeKey !== undefined) return kvrpcpb.ScanLocksResponse.create({ locks, resumeKey });
    cursor.advance();
    if (isMarkKey(record.key)) continue;
    const lock = decodeLock(record.value);
    const isWanted = only === undefined ? lock.start <= maxVersion : lock.start === only;
    const key = isWanted ? userKeyOf(record.key) : undefined;
    if (key !== undefined) locks.push(lockInfoOf(key, lock));
  }
  return kvrpcpb.ScanLocksResponse.create({ locks });
}
