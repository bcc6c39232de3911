import { keyText } from '@flotilla/region';
import type { CallTime } from '@flotilla/txn-client';

/** Runs a transaction's updates and increments of one key one after another, so that each sees the one before. */
export class ChangeTurns {
  readonly #last = new Map<string, Promise<unknown>>();
  readonly #open = new Set<Promise<unknown>>();
  readonly #time: () => CallTime;

  constructor(time: () => CallTime) {
    this.#time = time;
  }

  get isIdle(): boolean {
    return this.#open.size === 0;
  }

  /** Whether a change of the key has begun, or waits for its turn. */
  isOpen(key: Uint8Array): boolean {
    return !this.isIdle && this.#last.has(keyText(key));
  }

  run<Result>(key: Uint8Array, change: () => Promise<Result>): Promise<Result> {
    const name = keyText(key);
    const before = this.#last.get(name)?.catch(() => {});
    // The wait has an end, because a change may be called by the function of the one before it.
    const turn = before && this.#time().waitFor("the transaction's earlier update of the key", () => before);
    const running = turn?.then(change) ?? change();
    // The caller gets a promise of its own, so that a failure which neither the caller nor the commit waits for is reported as unhandled.
    const result: Promise<Result> = running.finally(() => {
      this.#open.delete(result);
      if (this.#last.get(name) === running) this.#last.delete(name);
    });
    this.#last.set(name, running);
    this.#open.add(result);
    return result;
  }

  /** Waits for the changes that their caller has not waited for, and rejects if one of them fails. */
  async finish(): Promise<void> {
    while (!this.isIdle) await Promise.all(this.#open);
  }
}
