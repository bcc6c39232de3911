import { keyText } from '@flotilla/region';
import { Semaphore } from '@flotilla/runtime';
import type { CallTime } from '@flotilla/txn-client';

/** A transaction's updates and increments that have not ended. Those of one key run one after another, so that each sees the one before. */
export class PendingUpdates {
  readonly #mutex = new Semaphore<string>(1);
  readonly #results = new Set<Promise<unknown>>();
  readonly #time: () => CallTime;

  constructor(time: () => CallTime) {
    this.#time = time;
  }

  get isEmpty(): boolean {
    return this.#results.size === 0;
  }

  /** Whether an update of the key runs or waits. */
  has(key: Uint8Array): boolean {
    return !this.isEmpty && this.#mutex.isTaken(keyText(key));
  }

  run<Result>(key: Uint8Array, update: () => Promise<Result>): Promise<Result> {
    const { release, wait } = this.#mutex.acquire(keyText(key));
    // The wait has an end, because an update may be called by the function of the one before it.
    const granted = wait && this.#time().waitFor("the transaction's earlier update of the key", () => wait);
    // The caller gets a promise of its own, so that a failure which neither the caller nor the commit waits for is reported as unhandled.
    const result: Promise<Result> = (granted?.then(update) ?? update()).finally(() => {
      this.#results.delete(result);
      release();
    });
    this.#results.add(result);
    return result;
  }

  /** Waits for the updates that their caller has not waited for, and rejects if one of them fails. */
  async finish(): Promise<void> {
    while (!this.isEmpty) await Promise.all(this.#results);
  }
}
