// A lock names its transaction's primary key, which may lie anywhere. A user who may not know that key is told the locked key in its
// place. The user's client then asks about that key, and the store follows the lock to the true one: see `VerifiedResolution`.
import type { kvrpcpb } from '@flotilla/protocol';
import type { KeyRights } from '@flotilla/transaction/store';

/** The fields in which answers name primary keys. */
type Telling = Partial<
  Pick<kvrpcpb.GetResponse, 'error'> &
    Pick<kvrpcpb.PrewriteResponse, 'errors'> &
    Pick<kvrpcpb.ScanResponse, 'pairs'> &
    Pick<kvrpcpb.BatchReadResponse, 'regions'> &
    Pick<kvrpcpb.TxnWaitResponse, 'holder'>
>;

/** An answer of transactions without the keys that its receiver may not read. */
export function withoutForeignKeys<Response extends object>(
  response: Response,
  { waiter }: Partial<kvrpcpb.TxnWaitRequest>,
  rights: KeyRights,
): Response {
  const { error, errors, holder, pairs, regions } = response as Telling;
  if (regions !== undefined) {
    const each = (answers: readonly object[]) => answers.map((one) => withoutForeignKeys(one, {}, rights));
    return { ...response, regions: regions.map(({ gets, scans }) => ({ gets: each(gets), scans: each(scans) })) };
  }
  if (error !== undefined) return { ...response, error: disguised(error, rights) };
  if (errors?.length) return { ...response, errors: errors.map((one) => disguised(one, rights)) };
  if (pairs?.some((pair) => pair.error !== undefined)) {
    return {
      ...response,
      pairs: pairs.map((pair) => ({ ...pair, error: pair.error && disguised(pair.error, rights) })),
    };
  }
  if (holder === undefined || rights.mayRead(holder.primaryLock)) return response;
  // The chain of waits ends here for this user. A circle that closes at this holder is still seen.
  return { ...response, holder: { ...holder, primaryLock: waiter?.primaryLock } };
}

function disguised(error: kvrpcpb.KeyError, rights: KeyRights): kvrpcpb.KeyError {
  const { locked } = error;
  if (locked === undefined) return error;
  const { key, primaryLock } = locked;
  // A writer has to end an abandoned transaction, which the store does by a key that has a lock or that the user may write.
  const isTold = rights.mayRead(primaryLock) && (rights.mayWrite(primaryLock) || !rights.mayWrite(key));
  return isTold ? error : { ...error, locked: { ...locked, primaryLock: key } };
}
