// A user may have to resolve the locks of other users' abandoned transactions, whose keys can lie anywhere. What such a user says of a
// transaction's fate, or of the time, is not believed: the store finds out itself.
import type { kvrpcpb } from '@flotilla/protocol';
import type { Demand } from '@flotilla/security';
import { maxTimestamp } from '@flotilla/transaction/store';
import { writesKeys } from './key-demand.ts';

type Resolution = kvrpcpb.CheckTxnStatusRequest | kvrpcpb.ResolveLockRequest;

const unbelieved = new WeakSet<object>();

/** Marks a request for `isBelieved`. A user is believed only where the user could commit or roll back the same keys directly. */
export function admitResolution(request: Resolution, isAllowed: (demand: Demand) => boolean): void {
  const keys = 'primaryKey' in request ? ownPrimaryOf(request) : (request.keys ?? []);
  if (keys.length === 0 || !writesKeys('transactions', keys).every(isAllowed)) unbelieved.add(request);
}

/** Whether a request to resolve locks may run as it is. */
export function isBelieved(request: Resolution): boolean {
  return !unbelieved.has(request);
}

/** A client asks without regard to the ttl only about its own transaction. Another's may have further keys that the user must not write. */
function ownPrimaryOf({ currentTs, primaryKey }: kvrpcpb.CheckTxnStatusRequest): readonly Uint8Array[] {
  return currentTs === maxTimestamp ? [primaryKey] : [];
}
