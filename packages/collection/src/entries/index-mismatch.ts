import type { errorpb } from '@flotilla/protocol';
import { IndexMismatchError, TransactionError } from '@flotilla/txn-client';
import { mismatchField } from '@flotilla/txn-format';

/** The collection for which a call has met `indexMismatch`; `undefined` for any other failure. */
export function mismatchIn(error: unknown): string | undefined {
  if (error instanceof IndexMismatchError) return error.collection;
  // After a lost answer the refusal is only the cause of another outcome.
  if (error instanceof TransactionError && error.code !== 'invalidArgument') return undefined;
  for (let cause = error, depth = 0; Error.isError(cause) && depth < 4; cause = cause.cause, depth += 1) {
    const refusal = (cause as { readonly regionError?: errorpb.Error }).regionError?.invalidRequest;
    if (refusal?.field === mismatchField) return refusal.reason;
  }
  return undefined;
}
