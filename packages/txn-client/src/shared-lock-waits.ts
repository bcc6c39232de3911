import type { kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import type { Deadline } from '@flotilla/runtime';

interface SharedWait {
  readonly ended: Promise<void>;
  readonly abandoned: AbortController;
  calls: number;
}

/**
 * Lets the calls of a client that wait for the same lock share one wait. Thousands that each asked the store would fill its connection,
 * and take the processors from the calls that can be served.
 *
 * Invariant: a shared wait belongs to no call's time or signal, and is given up when its last call leaves.
 */
export class SharedLockWaits {
  readonly #waits = new Map<string, SharedWait>();

  /**
   * Resolves with true when the shared wait has ended, and with false when `deadline` has. `begin` is called if no call waits for the lock
   * yet. The calls of one lock go on in the order in which they came.
   */
  join(lock: kvrpcpb.LockInfo, deadline: Deadline, begin: (signal: AbortSignal) => Promise<void>): Promise<boolean> {
    const name = `${lock.lockVersion} ${keyText(lock.key)}`;
    const wait = this.#waits.get(name) ?? this.#begin(name, begin);
    wait.calls += 1;
    return new Promise((resolve, reject) => {
      const stopListening = deadline.onEnd(() => {
        resolve(false);
        wait.calls -= 1;
        if (wait.calls > 0) return;
        this.#forget(name, wait);
        wait.abandoned.abort();
      });
      wait.ended.finally(stopListening).then(() => resolve(true), reject);
    });
  }

  #begin(name: string, begin: (signal: AbortSignal) => Promise<void>): SharedWait {
    const abandoned = new AbortController();
    const ended = begin(abandoned.signal).finally(() => this.#forget(name, wait));
    const wait: SharedWait = { ended, abandoned, calls: 0 };
    this.#waits.set(name, wait);
    return wait;
  }

  #forget(name: string, wait: SharedWait): void {
    if (this.#waits.get(name) === wait) this.#waits.delete(name);
  }
}
