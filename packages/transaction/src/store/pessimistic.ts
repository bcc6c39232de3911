import { kvrpcpb } from '@flotilla/protocol';
import { laterOf } from '../timestamp.ts';
import { abortError, collectedError, conflictError, lockedError, retryableError } from './key-error.ts';
import type { KeyRecords } from './records/key-records.ts';
import { distinctKeys, type RequestScope } from './request-scope.ts';

/** Keeps other writers away from all keys of a request, or from none; readers do not notice. */
export function pessimisticLock(
  request: kvrpcpb.PessimisticLockRequest,
  scope: RequestScope,
): kvrpcpb.PessimisticLockResponse {
  const keys = distinctKeys(request.keys).map((key) => scope.records(key));
  const errors = keys.flatMap((records) => lockRefusal(request, records, scope) ?? []);
  if (errors.length > 0) return kvrpcpb.PessimisticLockResponse.create({ errors });
  for (const records of keys) lock(request, records, scope);
  if (!request.returnValues) return kvrpcpb.PessimisticLockResponse.create();
  const values = request.keys.map((key) => valueAt(scope.records(key), request.forUpdateTs));
  return kvrpcpb.PessimisticLockResponse.create({ values });
}

/** Gives up pessimistic locks, without a trace; those of a later request stay. */
export function pessimisticRollback(
  { forUpdateTs, keys, startVersion }: kvrpcpb.PessimisticRollbackRequest,
  scope: RequestScope,
): kvrpcpb.PessimisticRollbackResponse {
  for (const key of distinctKeys(keys)) {
    const records = scope.records(key);
    const own = records.lockOf(startVersion);
    if (own?.kind === 'pessimistic' && own.forUpdate <= forUpdateTs) records.deleteLock(scope.changes);
  }
  return kvrpcpb.PessimisticRollbackResponse.create();
}

function lockRefusal(
  { forUpdateTs, primaryLock, startVersion }: kvrpcpb.PessimisticLockRequest,
  records: KeyRecords,
  { safePoint }: RequestScope,
): kvrpcpb.KeyError | undefined {
  const { key, lock: found, newest } = records;
  if (safePoint > 0n && startVersion <= safePoint) return collectedError(startVersion, safePoint);
  if (found !== undefined && found.start !== startVersion) return lockedError(key, found);
  if (found !== undefined)
    return found.kind === 'pessimistic' ? undefined : abortError('the key is prewritten already');
  const fate = records.fateOf(startVersion);
  if (fate.type === 'committed') return abortError('the transaction is committed');
  if (fate.type === 'rolledBack') return retryableError('the transaction is rolled back');
  return newest.commit > forUpdateTs ? conflictError(key, primaryLock, startVersion, newest.commit) : undefined;
}

function lock(request: kvrpcpb.PessimisticLockRequest, records: KeyRecords, { changes }: RequestScope): void {
  const { forUpdateTs, lockTtl, primaryLock, startVersion } = request;
  const { lock: own } = records;
  if (own !== undefined && own.forUpdate >= forUpdateTs) return;
  records.putLock(changes, {
    kind: 'pessimistic',
    start: startVersion,
    primary: own?.primary ?? primaryLock,
    ttl: Math.max(lockTtl, own?.ttl ?? 0),
    forUpdate: laterOf(forUpdateTs, own?.forUpdate ?? 0n),
    min: own?.min ?? 0n,
    secondaries: undefined,
    value: undefined,
  });
}

function valueAt(records: KeyRecords, version: bigint): kvrpcpb.OptionalValue {
  const found = records.newestDataUpTo(version);
  if (found?.write.kind !== 'put') return kvrpcpb.OptionalValue.create();
  return kvrpcpb.OptionalValue.create({ isFound: true, value: records.valueOf(found.write) });
}
