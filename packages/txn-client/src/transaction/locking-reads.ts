import { currentCall } from '@flotilla/client';
import { KeyLocker, type LockingTransaction } from '../commit/key-locker.ts';
import { checkMs, type LockOptions } from '../input/begin-options.ts';
import type { TransactionConfig } from '../input/config.ts';
import { TransactionError } from '../input/transaction-error.ts';
import { checkKeySize } from '../table/key-table.ts';
import type { CallTime } from '../time/call-time.ts';
import type { TransactionReads } from './transaction-reads.ts';
import type { TransactionRun } from './transaction-run.ts';

type Values = (Uint8Array | undefined)[];

/** One `getForUpdate` or `getManyForUpdate`. */
interface LockingCall {
  readonly keys: readonly Uint8Array[];
  readonly areEntries: boolean;
  /** Whether this is the transaction's first call of any kind. */
  readonly isFirst: boolean;
  readonly time: CallTime;
}

/** For callers to check before they encode the keys. @throws {TransactionError} with code `transactionTooLarge`. */
export function checkLockCount(count: number, { maxTransactionKeys }: TransactionConfig): void {
  if (count > maxTransactionKeys)
    throw new TransactionError('transactionTooLarge', `keys: ${count} keys, the limit is ${maxTransactionKeys}`);
}

/** Runs the calls of a transaction that lock keys, one after another. */
export class LockingReads {
  readonly #run: TransactionRun;
  readonly #reads: TransactionReads<unknown>;
  readonly #wanted = new Set<LockingCall>();

  constructor(run: TransactionRun, reads: TransactionReads<unknown>) {
    this.#run = run;
    this.#reads = reads;
  }

  /** The keys that the transaction has asked to lock, whether or not it got them. */
  get wantedKeys(): Uint8Array[] {
    return [...this.#wanted].flatMap(({ keys }) => keys);
  }

  /** Locks stored keys, and resolves with their values as the transaction sees them. */
  async read(keys: readonly Uint8Array[], { waitMs }: LockOptions, areEntries: boolean): Promise<Values> {
    const run = this.#run;
    const isFirst = run.calls === 0;
    run.useToWrite();
    const { config } = run.deps;
    for (const key of keys) checkKeySize(key, config);
    checkMs('waitMs', waitMs);
    const call = { keys, areEntries, isFirst, time: run.time(waitMs) };
    this.#wanted.add(call);
    const lock = () => this.#lock(call);
    const locking = run.open.locking?.then(lock, lock) ?? lock();
    run.open.locking = locking;
    try {
      const values = await locking;
      currentCall()?.noteExamined(values.filter((value) => value !== undefined).length);
      return keys.map((key, at) => (run.table.get(key) ?? { value: values[at] }).value);
    } catch (error) {
      if (!(error instanceof TransactionError && error.code === 'lockTimeout')) throw error;
      // The closure may go on without these keys, and its next run must not wait in line for them.
      this.#wanted.delete(call);
      // The transaction has still seen nothing, and may begin anew with its next call.
      if (isFirst && run.calls === 1) run.calls = 0;
      throw error;
    }
  }

  /** A failure after a lost answer ends the transaction: a key may be locked, and a prewrite would take that lock for its own work and write nothing. */
  async #lock({ areEntries, isFirst, keys, time }: LockingCall): Promise<Values> {
    const run = this.#run;
    const tx: LockingTransaction = {
      locks: run.locks,
      reservation: run.begin.reservation,
      hasRead: () => this.#reads.hasRead,
      mayRunAgain: () => run.begin.isRepeatable && run.hasTimeToGiveWay,
      checkOpen: () => run.checkOpen(),
      catchUp: (commit, key) => this.#reads.catchUp(commit, key, time),
    };
    const locker = new KeyLocker(tx, isFirst, time, run.deps);
    try {
      if (areEntries) await run.open.writing;
      return await locker.lock(keys);
    } catch (cause) {
      const error = locker.explain(cause, keys[0]);
      throw await (locker.hasLostAnswer ? run.fail(error) : run.failIfFinal(error));
    }
  }
}
