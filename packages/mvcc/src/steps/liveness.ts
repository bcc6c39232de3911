import { kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { distinctKeys, type RequestScope } from '../request-scope.ts';

/** A sign of life of a transaction: its primary lock lives at least as long as the client advises. */
export function heartBeat(
  request: kvrpcpb.TxnHeartBeatRequest,
  scope: RequestScope,
  isAbortOrdered = false,
): kvrpcpb.TxnHeartBeatResponse {
  const { adviseLockTtl, primaryLock: primaryKey, startVersion: startTs } = request;
  const records = scope.records(primaryKey);
  const lock = records.lockOf(startTs);
  if (lock === undefined) {
    const error = kvrpcpb.KeyError.create({ txnNotFound: { startTs, primaryKey } });
    // The order may have come after the commit, or may not have been carried out yet.
    const isAborted = (isAbortOrdered && records.fateOf(startTs).type === 'rolledBack') || undefined;
    return kvrpcpb.TxnHeartBeatResponse.create({ error, isAborted });
  }
  if (lock.ttl < adviseLockTtl) records.putLock(scope.changes, { ...lock, ttl: adviseLockTtl });
  return kvrpcpb.TxnHeartBeatResponse.create({ lockTtl: Math.max(lock.ttl, adviseLockTtl) });
}

/**
 * Finds out whether a transaction with async commit has locked all the keys that are asked for. The first one that it has not
 * decides: the transaction is committed already, or it never will be.
 */
export function checkSecondaryLocks(
  { keys, startVersion }: kvrpcpb.CheckSecondaryLocksRequest,
  scope: RequestScope,
): kvrpcpb.CheckSecondaryLocksResponse {
  const found = new Map<string, kvrpcpb.AsyncLockInfo>();
  for (const key of distinctKeys(keys)) {
    const records = scope.records(key);
    const lock = records.lockOf(startVersion);
    if (lock === undefined || lock.kind === 'pessimistic') {
      const fate = records.fateOf(startVersion);
      if (fate.type === 'committed') return kvrpcpb.CheckSecondaryLocksResponse.create({ commitTs: fate.commit });
      if (fate.type === 'unknown') records.undo(scope.changes, startVersion);
      return kvrpcpb.CheckSecondaryLocksResponse.create();
    }
    const useAsyncCommit = lock.secondaries !== undefined;
    found.set(records.name, kvrpcpb.AsyncLockInfo.create({ key, minCommitTs: lock.min, useAsyncCommit }));
  }
  const locks = keys.flatMap((key) => found.get(keyText(key)) ?? []);
  return kvrpcpb.CheckSecondaryLocksResponse.create({ locks });
}
