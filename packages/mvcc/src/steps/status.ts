import { kvrpcpb } from '@flotilla/protocol';
import { compareKeys } from '@flotilla/region';
import { laterOf, maxTimestamp, msBetween } from '@flotilla/txn-format';
import { abortError } from '../key-error.ts';
import type { KeyRecords } from '../records/key-records.ts';
import type { Lock } from '../records/lock-record.ts';
import type { RequestScope } from '../request-scope.ts';
import { rollBack } from './commit.ts';

const { Action } = kvrpcpb;

/**
 * Reports a transaction's status by its primary key, and rolls back a transaction whose ttl has expired.
 *
 * A question about a key whose lock names another primary key is refused, because that transaction may be committed. The lock that led
 * to the question names a false primary key and can never be committed, so clients rightly take the refusal for a rollback.
 */
export function checkTxnStatus(
  request: kvrpcpb.CheckTxnStatusRequest,
  scope: RequestScope,
): kvrpcpb.CheckTxnStatusResponse {
  const { failIfNotExist, lockTs, primaryKey } = request;
  const answer = kvrpcpb.CheckTxnStatusResponse.create;
  const records = scope.records(primaryKey);
  const lock = records.lockOf(lockTs);
  if (lock !== undefined && compareKeys(lock.primary, primaryKey) === 0)
    return checkLock(request, records, lock, scope);
  const fate = records.fateOf(lockTs);
  if (fate.type === 'committed') return answer({ commitVersion: fate.commit });
  if (lock !== undefined) return answer({ error: abortError('the key is not the primary key of its lock') });
  if (fate.type === 'rolledBack') return answer();
  if (failIfNotExist)
    return answer({ error: kvrpcpb.KeyError.create({ txnNotFound: { startTs: lockTs, primaryKey } }) });
  records.undo(scope.changes, lockTs);
  return answer({ action: Action.LockNotExistRollback });
}

/** Whether the transaction is taken for dead: its ttl counts from its start, in whole milliseconds. */
function isExpired({ start, ttl }: Lock, currentTs: bigint): boolean {
  return currentTs === maxTimestamp || msBetween(start, currentTs) > ttl;
}

function checkLock(
  request: kvrpcpb.CheckTxnStatusRequest,
  records: KeyRecords,
  lock: Lock,
  scope: RequestScope,
): kvrpcpb.CheckTxnStatusResponse {
  const { callerStartTs, currentTs, forceSyncCommit, lockTs } = request;
  const answer = kvrpcpb.CheckTxnStatusResponse.create;
  const { min, secondaries, ttl: lockTtl } = lock;
  if (secondaries !== undefined && !forceSyncCommit) {
    // Committed or not, that is for all its keys to tell.
    const lockInfo = kvrpcpb.AsyncLockInfo.create({ useAsyncCommit: true, minCommitTs: min, secondaries });
    return answer({ lockTtl, lockInfo });
  }
  if (isExpired(lock, currentTs)) {
    rollBack(records, lockTs, scope);
    return answer({ action: Action.TTLExpireRollback });
  }
  const isReader = callerStartTs !== 0n && callerStartTs !== maxTimestamp;
  let pushed = min;
  if (isReader && min !== 0n && callerStartTs >= min) {
    pushed = laterOf(callerStartTs + 1n, currentTs);
    records.putLock(scope.changes, { ...lock, min: pushed });
  }
  const mayPass = isReader ? pushed > callerStartTs : callerStartTs === maxTimestamp;
  return answer({ lockTtl, action: mayPass ? Action.MinCommitTsPushed : Action.NoAction });
}
