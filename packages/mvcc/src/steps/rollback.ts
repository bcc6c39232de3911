import { kvrpcpb } from '@flotilla/protocol';
import { abortError } from '../key-error.ts';
import { distinctKeys, type RequestScope } from '../request-scope.ts';

/** Undoes the transaction on all keys of a request, whether or not they are locked, unless it is committed on one of them. */
export function batchRollback(
  { keys, startVersion }: kvrpcpb.BatchRollbackRequest,
  scope: RequestScope,
): kvrpcpb.BatchRollbackResponse {
  const undone = distinctKeys(keys).map((key) => {
    const records = scope.records(key);
    return { records, fate: records.fateOf(startVersion) };
  });
  if (undone.some(({ fate }) => fate.type === 'committed')) {
    return kvrpcpb.BatchRollbackResponse.create({ error: abortError('the transaction is committed') });
  }
  for (const { fate, records } of undone) {
    if (fate.type === 'unknown') records.undo(scope.changes, startVersion);
  }
  return kvrpcpb.BatchRollbackResponse.create();
}
