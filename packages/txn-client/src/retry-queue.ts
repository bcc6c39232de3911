import { keyText } from '@flotilla/region';
import type { TimerHandle, Timers } from '@flotilla/runtime';

/** A transaction's claim in the queue, from its first lost run to its end. The transaction keeps its seniority across runs. */
export interface RetryPermit {
  /** Gives up the former keys, and resolves when the transaction holds these. */
  acquire(keys: readonly Uint8Array[]): Promise<void>;
  /** Gives up the keys, or ends the wait for them. */
  release(): void;
}

interface Retry {
  /** Lower numbers go first. */
  readonly number: number;
  names: readonly string[];
  /** The wait queue that the retry is in. */
  waitQueue: Set<Retry> | undefined;
  /** The timer that takes the retry's keys away; `undefined` while the retry holds none. */
  expiry: TimerHandle | undefined;
  proceed: () => void;
}

/**
 * Gives the retries of one client the keys that they write, the oldest retry first, so that they do not conflict with each other again.
 * This is an optimisation alone: the stores decide as ever. Unlike a `Semaphore`, it grants several keys at once or none.
 *
 * The time for which keys are held is limited, not the wait for them. With a limit on the wait, all of a long queue would run at once,
 * and hardly any would commit.
 */
export class RetryQueue {
  readonly #timers: Timers;
  readonly #maxHoldMs: number;
  /** The keys that are taken, each with the retries that wait for it. A retry waits for one key at a time and holds none meanwhile. */
  readonly #taken = new Map<string, Set<Retry>>();
  /** The oldest first. */
  readonly #retries = new Set<Retry>();
  #permits = 0;

  constructor(timers: Timers, maxHoldMs: number) {
    this.#timers = timers;
    this.#maxHoldMs = maxHoldMs;
  }

  /** Whether a permit holds the key. */
  isTaken(key: Uint8Array): boolean {
    return this.#taken.has(keyText(key));
  }

  permit(): RetryPermit {
    this.#permits += 1;
    const retry: Retry = {
      number: this.#permits,
      names: [],
      waitQueue: undefined,
      expiry: undefined,
      proceed: () => {},
    };
    return {
      acquire: (keys) =>
        new Promise((resolve) => {
          const freed = this.#release(retry);
          this.#retries.add(retry);
          retry.names = keys.map(keyText);
          retry.proceed = resolve;
          this.#admit([retry, ...freed]);
        }),
      release: () => this.#leave(retry),
    };
  }

  #admit(retries: Retry[]): void {
    for (const retry of retries) retry.waitQueue = undefined;
    for (const retry of retries.sort((left, right) => left.number - right.number)) {
      retry.waitQueue = this.#waitQueueOf(retry)?.add(retry);
      if (retry.waitQueue !== undefined) continue;
      for (const name of retry.names) this.#taken.set(name, new Set());
      retry.expiry = this.#timers.after(this.#maxHoldMs, () => this.#leave(retry));
      retry.proceed();
    }
  }

  /** Where a retry has to wait. Nobody overtakes the oldest retry, whose keys might never be free all at once. */
  #waitQueueOf(retry: Retry): Set<Retry> | undefined {
    for (const name of retry.names) {
      const waitQueue = this.#taken.get(name);
      if (waitQueue !== undefined) return waitQueue;
    }
    const [oldest] = this.#retries;
    return oldest?.names.some((name) => retry.names.includes(name)) === true ? oldest.waitQueue : undefined;
  }

  #leave(retry: Retry): void {
    this.#retries.delete(retry);
    this.#admit(this.#release(retry));
  }

  /** Takes a retry's keys away, or ends its wait; returns the retries that have waited for those keys. */
  #release(retry: Retry): Retry[] {
    const { expiry, names, proceed, waitQueue } = retry;
    waitQueue?.delete(retry);
    proceed();
    if (expiry === undefined) return [];
    expiry.cancel();
    retry.expiry = undefined;
    const freed = names.flatMap((name) => [...(this.#taken.get(name) ?? [])]);
    for (const name of names) this.#taken.delete(name);
    return freed;
  }
}
