// The errors of transactions that meet each other. Each names the key as its user wrote it.
import { describedKey } from '@flotilla/txn-format';
import { TransactionError } from '../input/transaction-error.ts';

/** Another transaction has written a key, or is about to. `other` is its start or its commit, if that is known. */
export function lostTo(key: Uint8Array, other?: bigint): TransactionError {
  return new TransactionError('conflict', `another transaction was first with ${describedKey(key)}`, { key, other });
}

/** The wait for the lock of `other` would close a circle. */
export function deadlockAt(key: Uint8Array, other: bigint): TransactionError {
  const text = `transactions wait for each other in a circle, this one for ${describedKey(key)}`;
  return new TransactionError('deadlock', text, { key, other });
}

/** A key was kept from a call for as long as the call could wait. `by` completes "is locked by", and `holder` "the holder is". */
export function lockedBy(
  by: string,
  key: Uint8Array,
  other: bigint | undefined,
  waitedMs: number,
  holder?: string,
): TransactionError {
  const named = holder === undefined ? '' : `; the holder is ${holder}`;
  const text = `${describedKey(key)} is locked by ${by}; waited for ${Math.round(waitedMs)} ms${named}`;
  return new TransactionError('lockTimeout', text, { key, other, waitedMs });
}

/** A reservation has kept a key from a call for as long as the call could wait. */
export function reservedFor(key: Uint8Array, waitedMs: number, holder?: string): TransactionError {
  return lockedBy('the claim of a transaction that runs again after a conflict', key, undefined, waitedMs, holder);
}

/** What a program can do about a transaction whose reservation keeps writers waiting. */
export const reportAdvice =
  'Write a report from db.snapshot(), which holds up no writer, and store its result afterwards. Do other slow work outside the transaction.';

/** A writer has ended the reservation of a slow transaction. */
export function overruled(): TransactionError {
  const text = "the transaction has kept a writer waiting for most of that writer's time, and is not run again";
  return new TransactionError('conflict', `${text}. ${reportAdvice}`);
}

/** An operator has ended the transaction. */
export function abortedByOperator(): TransactionError {
  return new TransactionError('aborted', 'an operator has aborted this transaction, and nothing of it was written');
}
