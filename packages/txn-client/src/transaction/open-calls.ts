import { afterContinuations, type Timers } from '@flotilla/runtime';
import { TransactionError } from '../input/transaction-error.ts';

/** The calls of a transaction that are under way. Its commit waits for them, since a write may follow each. */
export class OpenCalls {
  /** The last call that locks. Such calls run one after another: the first decides the start timestamp and the primary key. */
  locking: Promise<unknown> | undefined;
  /** The writes whose values are still being made, as by an asynchronous schema. */
  writing: Promise<void> | undefined;
  #reads = 0;
  #writes = 0;
  readonly #waiters: (() => void)[] = [];

  get hasReads(): boolean {
    return this.#reads > 0;
  }

  beginRead(): void {
    this.#reads += 1;
  }

  endRead(): void {
    this.#reads -= 1;
    while (this.#reads === 0 && this.#waiters.length > 0) this.#waiters.pop()?.();
  }

  /**
   * Resolves with the result of a read that was answered at once. The read stays under way until the code that is ready to run has run, so that
   * the commit notices a forgotten await as it does with any other read.
   */
  handOver<Result>(timers: Timers, result: Result): Promise<Result> {
    this.beginRead();
    return new Promise((resolve) =>
      afterContinuations(timers, () => {
        this.endRead();
        resolve(result);
      }),
    );
  }

  /** Runs work on the writes after all earlier writes, and before later ones. Its failure reaches the next read, and the commit. */
  writeInTurn(work: () => Promise<void>): void {
    this.writing = Promise.all([this.writing]).then(work);
    this.writing.catch(() => {});
  }

  noteWrite(): void {
    this.#writes += 1;
  }

  /**
   * Waits for the calls that the program has not awaited, and for the code that follows them. Resolves with an error if that code writes after
   * a read, or `isWriting` says that it will. More of its writes may be yet to come, and a commit would store only a part.
   */
  async finish(timers: Timers, isWriting: () => boolean): Promise<TransactionError | undefined> {
    let writesBefore = Number.POSITIVE_INFINITY;
    for (let ended: readonly unknown[] = []; ;) {
      if (this.hasReads) {
        writesBefore = this.#writes;
        await new Promise<void>((resolve) => this.#waiters.push(resolve));
      }
      await new Promise<void>((resolve) => afterContinuations(timers, resolve));
      if (this.#writes > writesBefore || isWriting()) {
        const text = 'the transaction was to commit while one of its reads was under way, and a write followed';
        return new TransactionError('transactionEnded', `${text}; nothing is stored; was an await forgotten?`);
      }
      if (this.hasReads) continue;
      if (this.locking === ended[0] && this.writing === ended[1]) return undefined;
      ended = [this.locking, this.writing];
      await Promise.allSettled(ended);
    }
  }
}
