import { kvrpcpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { maxTimestamp } from '../timestamp.ts';
import { collectedError, lockedError } from './key-error.ts';
import type { Lock } from './lock-record.ts';
import type { RequestScope } from './request-scope.ts';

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

/** Reads one key in a snapshot. */
export function readKey(request: kvrpcpb.GetRequest, scope: RequestScope): kvrpcpb.GetResponse {
  const { key, version } = request;
  const refusal = snapshotRefusal(version, scope.safePoint);
  if (refusal !== undefined) return kvrpcpb.GetResponse.create({ error: refusal });
  const records = scope.records(key);
  const { lock } = records;
  if (lock !== undefined && isBlocking(lock, key, request)) {
    return kvrpcpb.GetResponse.create({ error: lockedError(key, lock) });
  }
  const found = records.newestDataUpTo(version);
  if (found?.write.kind !== 'put') return kvrpcpb.GetResponse.create({ notFound: true });
  return kvrpcpb.GetResponse.create({ value: records.valueOf(found.write) });
}
