import { types } from 'node:util';
import { type TransactionConfig, tooManyWrites } from '@flotilla/txn-client';
import type { CheckedJob } from './checked-job.ts';

/** Counts the values of the jobs that one transaction is given. Those are written only at its commit, and must not pile up until then. */
export class JobBytes {
  readonly #limits: TransactionConfig;
  #bytes = 0;

  constructor(limits: TransactionConfig) {
    this.#limits = limits;
  }

  /** Returns the job, whose promised value is counted when it comes. @throws {TransactionError} with code `transactionTooLarge`. */
  count(job: CheckedJob): CheckedJob {
    if (!types.isPromise(job.content)) {
      this.#take(job.content);
      return job;
    }
    const content = job.content.then((late) => this.#take(late));
    // A transaction that is rolled back never asks.
    content.catch(() => {});
    return { ...job, content };
  }

  #take(content: Buffer): Buffer {
    if (this.#bytes + content.length > this.#limits.maxTransactionBytes) throw tooManyWrites(this.#limits);
    this.#bytes += content.length;
    return content;
  }
}
