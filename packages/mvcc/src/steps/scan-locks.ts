import { kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { clusterKeyOf, maxTimestamp, userKeyOf } from '@flotilla/txn-format';
import { lockInfoOf } from '../key-error.ts';
import type { LockPass } from '../memory/locked-keys.ts';
import { isMarkKey } from '../records/expiry-mark.ts';
import { rangeWithin } from '../records/key-walk.ts';
import { decodeLock, type Lock } from '../records/lock-record.ts';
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
/** The records that are read without letting other requests in. */
const recordsPerTurn = 256;

/** Locks of a region, in the order of their keys. It passes the lock family, with the marks of all entries that expire. */
export async function scanLocks(
  snapshot: RecordSnapshot,
  query: LockQuery,
  pass: LockPass,
): Promise<kvrpcpb.ScanLocksResponse> {
  const { endKey = noKey, limit, startKey = noKey } = query;
  const range = rangeWithin(snapshot, startKey, endKey);
  const cursor = new RecordCursor(snapshot, 'lock', { ...range, isReverse: false, pagePairs: recordsPerTurn });
  const locks: kvrpcpb.LockInfo[] = [];
  // A key has up to two records, and the next request has to begin at a later key.
  const maxRecords = Math.max(2, query.maxRecords ?? Number.POSITIVE_INFINITY);
  let resumeKey: Uint8Array | undefined;
  for (let passed = 0; ; passed += 1, cursor.advance()) {
    if (cursor.needsLoad) await cursor.load();
    const record = cursor.current;
    if (record === undefined || locks.length >= limit) break;
    resumeKey = passed >= maxRecords ? userKeyOf(record.key) : undefined;
    if (resumeKey !== undefined) break;
    pass.noteRecord(record.key);
    const key = isMarkKey(record.key) ? undefined : userKeyOf(record.key);
    if (key === undefined) continue;
    const lock = decodeLock(record.value);
    if (isWanted(lock, query)) locks.push(lockInfoOf(key, lock));
  }
  pass.noteRead({ start: range.start, end: cursor.current?.key ?? range.end });
  return kvrpcpb.ScanLocksResponse.create({ locks, resumeKey, isLast: cursor.current === undefined });
}

/** As `scanLocks`, but it reads only the keys that may be locked. `names` has the `keyText` of those keys, in any order. */
export async function lookUpLocks(
  snapshot: RecordSnapshot,
  query: LockQuery,
  names: readonly string[],
): Promise<kvrpcpb.ScanLocksResponse> {
  const { endKey = noKey, limit, maxRecords = Number.POSITIVE_INFINITY, startKey = noKey } = query;
  const [from, to] = [keyText(startKey), keyText(endKey)];
  const within = names.filter((name) => name >= from && (to === '' || name < to)).sort();
  const locks: kvrpcpb.LockInfo[] = [];
  for (const [passed, name] of within.entries()) {
    if (locks.length >= limit) return kvrpcpb.ScanLocksResponse.create({ locks });
    const key = Buffer.from(name, 'latin1');
    if (passed > 0 && passed >= maxRecords) return kvrpcpb.ScanLocksResponse.create({ locks, resumeKey: key });
    const endsTurn = (passed + 1) % recordsPerTurn === 0;
    const clusterKey = clusterKeyOf(key);
    const record = endsTurn ? await snapshot.get('lock', clusterKey) : snapshot.getSync('lock', clusterKey);
    const lock = record && decodeLock(record);
    if (lock !== undefined && isWanted(lock, query)) locks.push(lockInfoOf(key, lock));
  }
  return kvrpcpb.ScanLocksResponse.create({ locks, isLast: true });
}

function isWanted({ start }: Lock, { maxVersion = maxTimestamp, only }: LockQuery): boolean {
  return only === undefined ? start <= maxVersion : start === only;
}
