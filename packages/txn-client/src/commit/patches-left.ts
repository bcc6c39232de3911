import { TransactionError } from '../input/transaction-error.ts';

/** No leader can apply a commit's patches. Unless an answer was lost, nothing was done, and the commit goes on under locks. */
export class PatchesLeftError extends TransactionError {
  constructor() {
    super('conflict', 'the leader could not apply the patches');
  }
}
