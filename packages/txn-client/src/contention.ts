import { keyText } from '@flotilla/region';
import { type Permit, type Runtime, Semaphore, TransientMap } from '@flotilla/runtime';
import { RetryQueue } from './retry-queue.ts';

/** A transaction's claim to be among those of its client that reserve keys. */
export interface Admission {
  /** Resolves when the transaction may ask the leaders. */
  readonly granted: Promise<void>;
  /** Gives the claim up, granted or not. */
  release(): void;
  /** Takes in how the prewrite has ended. */
  notePrewrite(hasConflict: boolean): void;
}

/** From this share of conflicts on, the requests for reservations cost less than the lost prewrites. */
const defaultHighPercent = 10;
/** The weight of the latest transaction in that share. It grows with the keys, as the cost of a lost prewrite does. */
const weightOf = (keys: number): number => Math.min(Math.max(keys, 4), 16) / 128;
/** The keys of a client's admitted transactions. More would wait in one region for so long that their reservations in another run out. */
const maxAdmittedKeys = 256;
const minAdmittedKeys = 16;
const maxHoldMs = 1_000;

/** Tells whether a client's transactions over several regions meet so many conflicts that they reserve their keys, and admits them to that. */
export class Contention {
  readonly #highShare: number;
  readonly #sameKeys: RetryQueue;
  /** The `keyText` of the keys that are being prewritten without a reservation. */
  readonly #unreserved = new TransientMap<string, true>();
  /**
   * A prewrite loses in spite of its reservation when the stores are so busy that reservations run out. Lost prewrites make them busier
   * still, so each halves this capacity, and successes raise it slowly.
   */
  readonly #admittedKeys = new Semaphore(maxAdmittedKeys);
  #share = 0;

  constructor(runtime: Pick<Runtime, 'timers'>, highPercent: number = defaultHighPercent) {
    this.#highShare = highPercent / 100;
    this.#sameKeys = new RetryQueue(runtime.timers, maxHoldMs);
  }

  get isHigh(): boolean {
    return this.#share >= this.#highShare;
  }

  /** Takes in how the first run of a transaction has ended. */
  note(hasConflict: boolean, keys: number): void {
    // A client that stops reserving too early spoils the reservations of the others, so a high share falls slowly.
    const weight = weightOf(!hasConflict && this.isHigh ? 0 : keys);
    this.#share += weight * (Number(hasConflict) - this.#share);
  }

  /**
   * Notes a prewrite without a reservation, and returns the function that ends it; `undefined` if another such prewrite has one of the keys.
   * So a client with many callers learns of contention before its first answer, and does not send prewrites that nearly all lose.
   */
  beginUnreserved(keys: readonly Uint8Array[]): (() => void) | undefined {
    const names = keys.map(keyText);
    if (names.some((name) => this.#unreserved.has(name))) return undefined;
    for (const name of names) this.#unreserved.set(name, true);
    return () => {
      for (const name of names) this.#unreserved.delete(name);
    };
  }

  /** A transaction first waits for its client's others on the same keys, so that those of one hot key do not take the whole capacity. */
  admit(keys: readonly Uint8Array[]): Admission {
    const keysPermit = this.#sameKeys.permit();
    let share: Permit | undefined;
    let isReleased = false;
    const granted = keysPermit.acquire(keys).then(() => {
      if (!isReleased) share = this.#admittedKeys.acquire(undefined, keys.length);
      return share?.wait;
    });
    const release = (): void => {
      isReleased = true;
      keysPermit.release();
      share?.release();
    };
    const notePrewrite = (hasConflict: boolean): void => {
      const { capacity } = this.#admittedKeys;
      const wanted = hasConflict ? capacity / 2 : capacity + keys.length / 4;
      this.#admittedKeys.capacity = Math.min(Math.max(wanted, minAdmittedKeys), maxAdmittedKeys);
    };
    return { granted, release, notePrewrite };
  }
}
