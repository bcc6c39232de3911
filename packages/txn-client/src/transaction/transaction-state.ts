import { assert } from '@flotilla/runtime';
import type { TransactionError } from '../input/transaction-error.ts';

/** Where a client's transaction stands. Only an active transaction takes calls. */
export type TransactionState =
  | { readonly type: 'active' | 'committing' | 'rolledBack' }
  | { readonly type: 'committed'; readonly start: bigint; readonly commit: bigint }
  | { readonly type: 'failed'; readonly error: TransactionError };

type StateType = TransactionState['type'];

const successors: Readonly<Record<StateType, readonly StateType[]>> = {
  // A transaction without writes commits without a request.
  active: ['committing', 'committed', 'rolledBack', 'failed'],
  // A commit that has timed out at a lock can be tried again. A rollback cannot overtake a commit, which may have taken effect.
  committing: ['active', 'committed', 'failed'],
  committed: [],
  rolledBack: [],
  failed: [],
};

/** Whether a state is final. */
export function hasEnded({ type }: TransactionState): boolean {
  return successors[type].length === 0;
}

/** @throws {InvariantError} unless `next` may follow `state`. */
export function assertTransition(state: TransactionState, next: TransactionState): void {
  const details = { from: state.type, to: next.type };
  assert(successors[state.type].includes(next.type), 'a transaction cannot change its state in this way', details);
}
