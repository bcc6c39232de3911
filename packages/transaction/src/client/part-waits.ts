import type { CallTime } from './call-time.ts';
import type { ClientParts } from './client-parts.ts';
import type { Locks } from './lock-resolver.ts';
import { type WaitingTransaction, yieldTo } from './lock-wait.ts';
import { TransactionError } from './transaction-error.ts';

/**
 * The waits of one prewrite's parts for other transactions.
 *
 * The parts wait one after another, because a store records one wait for each transaction: a second would replace the first, and hide a
 * deadlock. All waits end when one part meets a conflict or a deadlock, since the transaction keeps its locks until every
 * part has ended.
 */
export class PartWaits {
  readonly #parts: ClientParts;
  /** The end of the latest wait. Never rejects. */
  #last: Promise<void> | undefined;
  #loss: TransactionError | undefined;
  #endWait: ((loss: TransactionError) => void) | undefined;

  constructor(parts: ClientParts) {
    this.#parts = parts;
  }

  /** Notes that the transaction cannot commit. Returns the first such error, which all parts report. */
  lose(error: TransactionError): TransactionError {
    this.#loss ??= error;
    this.#endWait?.(this.#loss);
    return this.#loss;
  }

  /** As the function `yieldTo`, once the earlier waits have ended. */
  yieldTo(locks: Locks, waiter: WaitingTransaction, time: CallTime): Promise<void> {
    // The locks of a transaction that has ended are only removed, which the parts of a large prewrite do side by side.
    const isOver = this.#loss === undefined && this.#parts.resolver.hasEnded(locks[0].lockVersion);
    if (isOver) return yieldTo(locks, waiter, this.#parts, time);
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
      yieldTo(locks, { ...waiter, hasLost }, this.#parts, time).then(resolve, reject);
    });
  }
}
