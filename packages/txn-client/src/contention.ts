import { keyText } from '@flotilla/region';
import { type Runtime, TransientMap } from '@flotilla/runtime';
import { RetryQueue } from './retry-queue.ts';

/** A transaction's place among those of its client that reserve keys. */
export interface Admission {
  /** Resolves when the transaction may ask the leaders. */
  readonly granted: Promise<void>;
  /** Gives the place up, or ends the wait for it. */
  leave(): void;
  /** Takes in how the prewrite has ended. */
  notePrewrite(hasConflict: boolean): void;
}

/** From this share of conflicts on, the requests for reservations cost less than the lost prewrites. */
const defaultHighPercent = 10;
/** The weight of the latest transaction in that share. It grows with the keys, as the cost of a lost prewrite does. */
const weightOf = (keys: number): number => Math.min(Math.max(keys, 4), 16) / 128;
/** A client that has met a store without reservations asks for none for this long. */
const unsupportedMs = 60_000;
/** The keys of a client's admitted transactions. More would wait in one region for so long that their reservations in another run out. */
const maxAdmittedKeys = 256;
const minAdmittedKeys = 16;
const maxTurnMs = 1_000;

/** Tells whether a client's transactions over several regions meet so many conflicts that they reserve their keys, and admits them to that. */
export class Contention {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #highShare: number;
  readonly #turns: RetryQueue;
  /** In the order of arrival. */
  readonly #waiting = new Set<() => void>();
  /** The `keyText` of the keys that are being prewritten without a reservation. */
  readonly #unreserved = new TransientMap<string, true>();
  #admittedKeys = 0;
  /**
   * A prewrite loses in spite of its reservation when the stores are so busy that reservations run out. Lost prewrites make them busier
   * still, so each halves this limit, and successes raise it slowly.
   */
  #keyLimit = maxAdmittedKeys;
  #share = 0;
  #unsupportedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, highPercent: number = defaultHighPercent) {
    this.#runtime = runtime;
    this.#highShare = highPercent / 100;
    this.#turns = new RetryQueue(runtime.timers, maxTurnMs);
  }

  get isHigh(): boolean {
    return this.#share >= this.#highShare && this.#runtime.clock.monotonicMs() >= this.#unsupportedUntilMs;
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

  noteUnsupported(): void {
    this.#unsupportedUntilMs = this.#runtime.clock.monotonicMs() + unsupportedMs;
  }

  /** A transaction first waits for its client's others on the same keys, so that those of one hot key do not take all places. */
  admit(keys: readonly Uint8Array[]): Admission {
    const permit = this.#turns.permit();
    let state: 'waiting' | 'admitted' | 'left' = 'waiting';
    let enter = (): void => {};
    const granted = new Promise<void>((resolve) => {
      enter = () => {
        state = 'admitted';
        this.#admittedKeys += keys.length;
        resolve();
      };
    });
    void permit.acquire(keys).then(() => {
      if (state === 'waiting') this.#waiting.add(enter);
      this.#admitNext();
    });
    const leave = (): void => {
      if (state === 'admitted') this.#admittedKeys -= keys.length;
      state = 'left';
      this.#waiting.delete(enter);
      permit.release();
      this.#admitNext();
    };
    const notePrewrite = (hasConflict: boolean): void => {
      const limit = hasConflict ? this.#keyLimit / 2 : this.#keyLimit + keys.length / 4;
      this.#keyLimit = Math.min(Math.max(limit, minAdmittedKeys), maxAdmittedKeys);
    };
    return { granted, leave, notePrewrite };
  }

  #admitNext(): void {
    for (const enter of this.#waiting) {
      if (this.#admittedKeys >= this.#keyLimit) return;
      this.#waiting.delete(enter);
      enter();
    }
  }
}
