import type { kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import type { Deadline } from '@flotilla/runtime';

interface SharedWait {
  readonly lock: kvrpcpb.LockInfo;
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
  /** The wait for the latest lock that was met at each key, by its `keyText`. */
  readonly #waits = new Map<string, SharedWait>();

  /** The lock of a key, if calls are waiting for it. */
  lockOf(key: Uint8Array): kvrpcpb.LockInfo | undefined {
    return this.#waits.size === 0 ? undefined : this.#waits.get(keyText(key))?.lock;
  }

  /**
   * Resolves when the shared wait has ended, with the number of calls that were there before this one, or with `undefined` when `deadline`
   * has ended. `begin` is called if no call waits for the lock yet. The calls of one lock go on in the order in which they came.
   */
  join(
    lock: kvrpcpb.LockInfo,
    deadline: Deadline,
    begin: (signal: AbortSignal) => Promise<void>,
  ): Promise<number | undefined> {
    const name = keyText(lock.key);
    const known = this.#waits.get(name);
    const wait = known?.lock.lockVersion === lock.lockVersion ? known : this.#begin(name, lock, begin);
    const ahead = wait.calls;
    wait.calls += 1;
    return new Promise((resolve, reject) => {
      const stopListening = deadline.onEnd(() => {
        resolve(undefined);
        wait.calls -= 1;
        if (wait.calls > 0) return;
        this.#forget(name, wait);
        wait.abandoned.abort();
      });
      wait.ended.finally(stopListening).then(() => resolve(ahead), reject);
    });
  }

  #begin(name: string, lock: kvrpcpb.LockInfo, begin: (signal: AbortSignal) => Promise<void>): SharedWait {
    const abandoned = new AbortController();
    const ended = begin(abandoned.signal).finally(() => this.#forget(name, wait));
    const wait: SharedWait = { lock, ended, abandoned, calls: 0 };
    this.#waits.set(name, wait);
    return wait;
  }

  #forget(name: string, wait: SharedWait): void {
    if (this.#waits.get(name) === wait) this.#waits.delete(name);
  }
}
