import type { kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import type { Deadline } from '@flotilla/runtime';

/** A key that another transaction's reservation keeps, and the name that the store has given to that reservation. */
export interface ReservedKey {
  readonly key: Uint8Array;
  readonly reservation: string;
  /** The reservation's transaction in words, if the store has told. */
  readonly holder?: string | undefined;
}

type Begin = (signal: AbortSignal) => Promise<void>;

interface SharedWait<Cause> {
  readonly cause: Cause;
  readonly forget: () => void;
  readonly ended: Promise<void>;
  readonly abandoned: AbortController;
  calls: number;
}

/**
 * Lets the calls of a client that wait for the same lock or reservation share one wait. Thousands that each asked the store would fill its
 * connection, and take the processors from the calls that can be served.
 *
 * Invariant: a shared wait belongs to no call's time or signal, and is given up when its last call leaves.
 */
export class SharedLockWaits {
  /** The wait for the latest lock that was met at each key, by its `keyText`. */
  readonly #waits = new Map<string, SharedWait<kvrpcpb.LockInfo>>();
  /** The wait for each reservation by its name, with the `keyText` of the keys that it has kept. */
  readonly #reservations = new Map<string, SharedWait<Set<string>>>();

  /** The lock of a key, if calls are waiting for it. */
  lockOf(key: Uint8Array): kvrpcpb.LockInfo | undefined {
    return this.#waits.size === 0 ? undefined : this.#waits.get(keyText(key))?.cause;
  }

  /**
   * Resolves when the shared wait has ended, with the number of calls that were there before this one, or with `undefined` when `deadline`
   * has ended. `begin` is called if no call waits for the lock yet. The calls of one lock go on in the order in which they came.
   */
  join(lock: kvrpcpb.LockInfo, deadline: Deadline, begin: Begin): Promise<number | undefined> {
    const name = keyText(lock.key);
    const known = this.#waits.get(name);
    const isSame = known?.cause.lockVersion === lock.lockVersion;
    return share(isSame ? known : beginIn(this.#waits, name, lock, begin), deadline);
  }

  /** The reservation that keeps a key, if writers of that key are waiting for it. */
  reservationOf(key: Uint8Array): ReservedKey | undefined {
    if (this.#reservations.size === 0) return undefined;
    const name = keyText(key);
    for (const [reservation, { cause }] of this.#reservations) if (cause.has(name)) return { reservation, key };
    return undefined;
  }

  callsBehind({ reservation }: ReservedKey): number {
    return this.#reservations.get(reservation)?.calls ?? 0;
  }

  /** As `join`, for a reservation. */
  joinBehind({ reservation, key }: ReservedKey, deadline: Deadline, begin: Begin): Promise<number | undefined> {
    const wait = this.#reservations.get(reservation) ?? beginIn(this.#reservations, reservation, new Set(), begin);
    wait.cause.add(keyText(key));
    return share(wait, deadline);
  }
}

function beginIn<Cause>(waits: Map<string, SharedWait<Cause>>, name: string, cause: Cause, begin: Begin) {
  const abandoned = new AbortController();
  const forget = (): void => {
    if (waits.get(name) === wait) waits.delete(name);
  };
  const wait: SharedWait<Cause> = {
    cause,
    forget,
    ended: begin(abandoned.signal).finally(forget),
    abandoned,
    calls: 0,
  };
  waits.set(name, wait);
  return wait;
}

function share(wait: SharedWait<unknown>, deadline: Deadline): Promise<number | undefined> {
  const ahead = wait.calls;
  wait.calls += 1;
  return new Promise((resolve, reject) => {
    const stopListening = deadline.onEnd(() => {
      resolve(undefined);
      wait.calls -= 1;
      if (wait.calls > 0) return;
      wait.forget();
      wait.abandoned.abort();
    });
    wait.ended.finally(stopListening).then(() => resolve(ahead), reject);
  });
}
