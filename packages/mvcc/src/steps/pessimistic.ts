import { kvrpcpb } from '@flotilla/protocol';
import { laterOf, maxTimestamp } from '@flotilla/txn-format';
import { abortError, collectedError, conflictError, lockedError, maxKeyErrors, retryableError } from '../key-error.ts';
import type { KeyRecords } from '../records/key-records.ts';
import { distinctKeys, type RequestScope } from '../request-scope.ts';

/** The values of one answer, unless it has only one. */
const maxValuesBytes = 8 * 1024 * 1024;

/** Keeps other writers away from all keys of a request, or from none; readers do not notice. */
export function pessimisticLock(
  request: kvrpcpb.PessimisticLockRequest,
  scope: RequestScope,
): kvrpcpb.PessimisticLockResponse {
  const { create } = kvrpcpb.PessimisticLockResponse;
  const errors: kvrpcpb.KeyError[] = [];
  const free: KeyRecords[] = [];
  for (const key of distinctKeys(request.keys)) {
    const records = scope.records(key);
    const refusal = lockRefusal(request, records, scope);
    if (refusal === undefined) free.push(records);
    else if (errors.push(refusal) === maxKeyErrors) break;
  }
  if (errors.length > 0) return create({ errors });
  const values: kvrpcpb.OptionalValue[] = [];
  let bytes = 0;
  for (const key of request.returnValues ? request.keys : []) {
    const found = valueAt(scope.records(key), request.takesNewest ? maxTimestamp : request.forUpdateTs);
    bytes += found.value.length;
    if (values.push(found) > 1 && bytes > maxValuesBytes) {
      return create({
        errors: [abortError(`the values have more than ${maxValuesBytes} bytes; lock fewer keys at a time`)],
      });
    }
  }
  for (const records of free) lock(request, records, scope);
  if (request.takesNewest !== true) return create({ values });
  return create({ values, newestCommitTs: free.reduce((latest, { newest }) => laterOf(latest, newest.commit), 0n) });
}

/** Gives up pessimistic locks, without a trace; those of a later request stay. */
export function pessimisticRollback(
  { forUpdateTs, keys, startVersion }: kvrpcpb.PessimisticRollbackRequest,
  scope: RequestScope,
): kvrpcpb.PessimisticRollbackResponse {
  for (const key of distinctKeys(keys)) {
    const records = scope.records(key);
    const own = records.lockOf(startVersion);
    if (own?.kind === 'pessimistic' && own.forUpdate <= forUpdateTs) records.releaseLock(scope.changes);
  }
  return kvrpcpb.PessimisticRollbackResponse.create();
}

function lockRefusal(
  { forUpdateTs, primaryLock, startVersion, takesNewest }: kvrpcpb.PessimisticLockRequest,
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
  if (takesNewest === true || newest.commit <= forUpdateTs) return undefined;
  return conflictError(key, primaryLock, startVersion, newest.commit);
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
