import { kvrpcpb } from '@flotilla/protocol';
import { compareKeys, isEntryKey } from '@flotilla/region';
import { clusterKeyOf, maxTimestamp } from '@flotilla/txn-format';
import { collectedError, lockedError } from '../key-error.ts';
import type { Lock } from '../records/lock-record.ts';
import { seekData, valueIn } from '../records/version-search.ts';
import type { Version } from '../records/write-record.ts';
import type { RecordSnapshot } from '../region-storage.ts';
import type { RequestScope } from '../request-scope.ts';

/** A reader: its snapshot, and the transactions of which it knows that they do not concern it. */
export interface ReaderView {
  readonly version: bigint;
  readonly passLocks: readonly bigint[];
}

/** Whether the reader has to find out first what becomes of the lock's transaction. */
export function isBlocking(lock: Lock, key: Uint8Array, { version, passLocks }: ReaderView): boolean {
  const { kind, min, primary, secondaries, start } = lock;
  if (kind !== 'put' && kind !== 'delete') return false;
  if (start > version || min > version || passLocks.includes(start)) return false;
  // The latest committed state is asked for, and nothing is committed while the primary is locked.
  return version !== maxTimestamp || secondaries !== undefined || compareKeys(key, primary) !== 0;
}

/** Why a snapshot can no longer be read whole. */
export function snapshotRefusal(version: bigint, safePoint: bigint): kvrpcpb.KeyError | undefined {
  return version < safePoint ? collectedError(version, safePoint) : undefined;
}

/** Reads one key in a snapshot. Returns `undefined` for an unblocked key with too many newer versions; the caller then uses `readFarBack`. */
export function readKey(
  request: ReaderView & { readonly key: Uint8Array },
  scope: Pick<RequestScope, 'records' | 'remember' | 'safePoint'>,
  name?: string,
): kvrpcpb.GetResponse | undefined {
  const { key, version } = request;
  const refusal = snapshotRefusal(version, scope.safePoint);
  if (refusal !== undefined) return kvrpcpb.GetResponse.create({ error: refusal });
  const records = scope.records(key, name);
  const { lock } = records;
  if (lock !== undefined && isBlocking(lock, key, request)) {
    return kvrpcpb.GetResponse.create({ error: lockedError(key, lock) });
  }
  if (records.isFarBack(version)) return undefined;
  const found = records.newestDataUpTo(version);
  scope.remember(records);
  if (found?.write.kind !== 'put') return absence(key, found, scope.safePoint);
  return answerWith(key, records.valueOf(found.write), found);
}

/** Reads a key that has been written many times since the snapshot. */
export async function readFarBack(
  { key, version }: kvrpcpb.GetRequest,
  snapshot: RecordSnapshot,
  safePoint: bigint,
): Promise<kvrpcpb.GetResponse> {
  const refusal = snapshotRefusal(version, safePoint);
  if (refusal !== undefined) return kvrpcpb.GetResponse.create({ error: refusal });
  const clusterKey = clusterKeyOf(key);
  const found = await seekData(snapshot, clusterKey, version);
  if (found?.write.kind !== 'put') return absence(key, found, safePoint);
  return answerWith(key, await valueIn(snapshot, clusterKey, found), found);
}

/** Tells since when an entry is gone, so that the client's nearby reads need not be later than that. A collected deletion lies before the safe point. */
function absence(key: Uint8Array, deletion: Version | undefined, safePoint: bigint): kvrpcpb.GetResponse {
  const commitTs = isEntryKey(key) ? (deletion?.at ?? (safePoint || 1n)) : 0n;
  return kvrpcpb.GetResponse.create({ notFound: true, commitTs });
}

function answerWith(key: Uint8Array, value: Uint8Array, { at, write }: Version): kvrpcpb.GetResponse {
  return kvrpcpb.GetResponse.create(isEntryKey(key) ? { value, commitTs: at, startTs: write.start } : { value });
}
