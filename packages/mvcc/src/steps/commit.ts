import { kvrpcpb } from '@flotilla/protocol';
import { abortError, retryableError } from '../key-error.ts';
import type { KeyRecords } from '../records/key-records.ts';
import type { Lock } from '../records/lock-record.ts';
import { distinctKeys, type RequestScope } from '../request-scope.ts';

/** Commits the transaction on all keys of a request, or on none. */
export function commit(request: kvrpcpb.CommitRequest, scope: RequestScope): kvrpcpb.CommitResponse {
  const { commitVersion, keys, startVersion } = request;
  const failure = (error: kvrpcpb.KeyError) => kvrpcpb.CommitResponse.create({ error });
  if (commitVersion <= startVersion) {
    return failure(abortError(`the commit at ${commitVersion} is not later than the start at ${startVersion}`));
  }
  const held: { readonly records: KeyRecords; readonly lock: Lock }[] = [];
  for (const key of distinctKeys(keys)) {
    const records = scope.records(key);
    const lock = records.lockOf(startVersion);
    if (lock === undefined) {
      if (records.fateOf(startVersion).type === 'committed') continue;
      return failure(retryableError('the transaction is rolled back, or was never prewritten'));
    }
    if (commitVersion < lock.min) {
      return failure(kvrpcpb.KeyError.create({ commitTsExpired: { minCommitTs: lock.min } }));
    }
    held.push({ records, lock });
  }
  for (const { lock, records } of held) commitLock(records, lock, commitVersion, scope);
  return kvrpcpb.CommitResponse.create();
}

/** Commits the locks of several transactions, each key by itself. */
export function commitEach(request: kvrpcpb.CommitRequest, scope: RequestScope): kvrpcpb.CommitResponse {
  const { commitVersions = [], keys, startVersions = [] } = request;
  if (startVersions.length !== keys.length || commitVersions.length !== keys.length) {
    return kvrpcpb.CommitResponse.create({ error: abortError('each key needs one start and one commit timestamp') });
  }
  const committed = new Set<string>();
  for (let at = 0; at < keys.length; at += 1) {
    const records = scope.records(keys[at] as Uint8Array);
    if (committed.has(records.name)) continue;
    const lock = records.lockOf(startVersions[at] as bigint);
    const version = commitVersions[at] as bigint;
    if (lock === undefined || version <= lock.start || version < lock.min) continue;
    committed.add(records.name);
    commitLock(records, lock, version, scope);
  }
  return kvrpcpb.CommitResponse.create();
}

/** Ends the transaction's lock on one key, as it was decided elsewhere: a commit at `commitVersion`, or with 0 a rollback. */
export function resolveKey(
  key: Uint8Array,
  { commitVersion, startVersion }: Pick<kvrpcpb.ResolveLockRequest, 'commitVersion' | 'startVersion'>,
  scope: RequestScope,
): void {
  const records = scope.records(key);
  const lock = records.lockOf(startVersion);
  if (lock === undefined) return;
  if (commitVersion === 0n) rollBack(records, startVersion, scope);
  else commitLock(records, lock, commitVersion, scope);
}

/** Undoes the transaction on a key, unless it is committed there: then a lock that came late just goes. */
export function rollBack(records: KeyRecords, start: bigint, scope: RequestScope): void {
  if (records.fateOf(start).type === 'committed') records.deleteLock(scope.changes);
  else records.undo(scope.changes, start);
}

function commitLock(records: KeyRecords, lock: Lock, commitVersion: bigint, scope: RequestScope): void {
  // A pessimistic lock that was taken after the commit: a second record would take the place of the data.
  const isLate = lock.kind === 'pessimistic' && records.fateOf(lock.start).type === 'committed';
  if (isLate) records.deleteLock(scope.changes);
  else records.commitLock(scope.changes, lock, commitVersion);
}
