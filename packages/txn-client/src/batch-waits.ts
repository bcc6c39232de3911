import type { CallTime } from './call-time.ts';
import type { ClientDependencies } from './client-dependencies.ts';
import type { Locks } from './lock-resolver.ts';
import { type WaitingTransaction, yieldTo } from './lock-wait.ts';
import { TransactionError } from './transaction-error.ts';

/**
 * The waits of one prewrite's batches for other transactions.
 *
 * The batches wait one after another, because a store records one wait for each transaction: a second would replace the first, and hide a
 * deadlock. All waits end when one batch meets a conflict or a deadlock, since the transaction keeps its locks until every
 * batch has ended.
 */
export class BatchWaits {
  readonly #deps: ClientDependencies;
  /** The end of the latest wait. Never rejects. */
  #last: Promise<void> | undefined;
  #loss: TransactionError | undefined;
  #endWait: ((loss: TransactionError) => void) | undefined;

  constructor(deps: ClientDependencies) {
    this.#deps = deps;
  }

  /** Notes that the transaction cannot commit. Returns the first such error, which all batches report. */
  lose(error: TransactionError): TransactionError {
    this.#loss ??= error;
    this.#endWait?.(this.#loss);
    return this.#loss;
  }

  /** As the function `yieldTo`, once the earlier waits have ended. */
  yieldTo(locks: Locks, waiter: WaitingTransaction, time: CallTime): Promise<void> {
    // The locks of a transaction that has ended are only removed, which the batches of a large prewrite do side by side.
    const isOver = this.#loss === undefined && this.#deps.resolver.hasEnded(locks[0].lockVersion);
    if (isOver) return yieldTo(locks, waiter, this.#deps, time);
    const wait = () => this.#wait(locks, waiter, time);
    const waited = this.#last?.then(wait) ?? wait();
    this.#last = waited.catch((error: unknown) => {
      if (error instanceof TransactionError && error.code === 'deadlock') this.lose(error);
    });
    return waited;
  }

  #wait(locks: Locks, waiter: WaitingTransaction, time: CallTime): Promise<void> {
    if (this.#loss !== undefined) return Promise.reject(this.#loss);
    return new Promise((resolve, reject) => {
      this.#endWait = reject;
      const hasLost = () => this.#loss !== undefined;
      yieldTo(locks, { ...waiter, hasLost }, this.#deps, time).then(resolve, reject);
    });
  }
}
