import { keyText } from '@flotilla/region';
import { firstWhere, type TimerHandle, type Timers } from '@flotilla/runtime';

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
  /** The key at which the retry waits, and its list there. */
  place: { readonly key: TakenKey; readonly list: Retry[] } | undefined;
  /** The timer that takes the retry's keys away; `undefined` while the retry holds none. */
  expiry: TimerHandle | undefined;
  proceed: () => void;
}

/** The retries that wait at a key, each list with the oldest first. */
interface TakenKey {
  /** Those that want the key. */
  readonly rivals: Retry[];
  /** Those that want another key of the oldest retry, which waits here. */
  readonly followers: Retry[];
}

/**
 * Gives the retries of one client the keys that they write, the oldest retry first, so that they do not conflict with each other again.
 * This is an optimisation alone: the stores decide as ever. Unlike a `Semaphore`, it grants several keys at once or none.
 *
 * The time for which keys are held is limited, not the wait for them. With a limit on the wait, all of a long queue would run at once,
 * and hardly any would commit.
 *
 * A key changes hands without a look at the rivals that go on waiting. Thousands whose time ends together pass the key on in one turn of the
 * event loop, and a look at all of them each time would hold up the process for seconds.
 */
export class RetryQueue {
  readonly #timers: Timers;
  readonly #maxHoldMs: number;
  /** The keys that are taken, each with the retries that wait for it. A retry waits for one key at a time and holds none meanwhile. */
  readonly #taken = new Map<string, TakenKey>();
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
      place: undefined,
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
          this.#admit(freed, [retry]);
        }),
      release: () => this.#leave(retry),
    };
  }

  /** Looks, the oldest first, at the newcomers and at those that wait at the freed keys, but at a key's rivals only while that key is free. */
  #admit(freed: Map<string, TakenKey>, newcomers: Retry[]): void {
    const others = [newcomers, ...[...freed.values()].map(({ followers }) => followers.splice(0))];
    while (true) {
      const retry = takeOldest([...others, ...[...freed.values()].map(({ rivals }) => rivals)]);
      if (retry === undefined) return;
      retry.place = this.#placeOf(retry, freed);
      if (retry.place !== undefined) {
        retry.place.list.splice(positionOf(retry, retry.place.list), 0, retry);
        continue;
      }
      for (const name of new Set(retry.names)) {
        this.#taken.set(name, freed.get(name) ?? { rivals: [], followers: [] });
        freed.delete(name);
      }
      retry.expiry = this.#timers.after(this.#maxHoldMs, () => this.#leave(retry));
      retry.proceed();
    }
  }

  /** Where a retry has to wait. Nobody overtakes the oldest retry, whose keys might never be free all at once. */
  #placeOf(retry: Retry, freed: Map<string, TakenKey>): Retry['place'] {
    for (const name of retry.names) {
      const key = this.#taken.get(name);
      if (key !== undefined) return { key, list: key.rivals };
    }
    const [oldest] = this.#retries;
    const key =
      oldest !== retry && oldest?.names.some((name) => retry.names.includes(name)) ? oldest.place?.key : undefined;
    return key === undefined || [...freed.values()].includes(key) ? undefined : { key, list: key.followers };
  }

  #leave(retry: Retry): void {
    this.#retries.delete(retry);
    this.#admit(this.#release(retry), []);
  }

  /** Takes a retry's keys away, and returns them; or ends its wait. */
  #release(retry: Retry): Map<string, TakenKey> {
    const { expiry, names, place, proceed } = retry;
    const freed = new Map<string, TakenKey>();
    place?.list.splice(positionOf(retry, place.list), 1);
    retry.place = undefined;
    proceed();
    if (expiry === undefined) return freed;
    expiry.cancel();
    retry.expiry = undefined;
    for (const name of names) {
      const key = this.#taken.get(name);
      if (key !== undefined) freed.set(name, key);
      this.#taken.delete(name);
    }
    return freed;
  }
}

function positionOf({ number }: Retry, list: readonly Retry[]): number {
  return firstWhere(0, list.length, (at) => (list[at] as Retry).number >= number);
}

function takeOldest(lists: readonly Retry[][]): Retry | undefined {
  const numberOf = ([first]: readonly Retry[]): number => first?.number ?? Number.POSITIVE_INFINITY;
  return lists.reduce((best, list) => (numberOf(list) < numberOf(best) ? list : best)).shift();
}
