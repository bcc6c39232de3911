import { keyText } from '@flotilla/region';
import type { TimerHandle, Timers } from '@flotilla/runtime';
import { type ReservationPlace, ReservationQueue } from '@flotilla/txn-format';

/** A caller's reservation in the queue. The caller keeps its age when it acquires keys again. */
export interface RetryPermit {
  /** Gives up the former keys, and resolves when the caller holds these. */
  acquire(keys: readonly Uint8Array[]): Promise<void>;
  /** Gives up the keys, or ends the wait for them. */
  release(): void;
}

/**
 * Lets callers of one client take turns on keys, the oldest first, so that they do not conflict with each other. Updates of a key and
 * workers of a queue do so. No store knows of these turns.
 *
 * The time for which keys are held is limited, not the wait for them. With a limit on the wait, all of a long queue would run at once,
 * and hardly any would commit.
 */
export class RetryQueue {
  readonly #timers: Timers;
  readonly #maxHoldMs: number;
  readonly #queue = new ReservationQueue();
  #permits = 0;

  constructor(timers: Timers, maxHoldMs: number) {
    this.#timers = timers;
    this.#maxHoldMs = maxHoldMs;
  }

  /** Whether a permit holds the key. */
  isTaken(key: Uint8Array): boolean {
    return this.#queue.holdersOf(keyText(key)).length > 0;
  }

  permit(): RetryPermit {
    this.#permits += 1;
    const number = this.#permits;
    let place: ReservationPlace | undefined;
    let expiry: TimerHandle | undefined;
    const release = (): void => {
      expiry?.cancel();
      if (place !== undefined) this.#queue.leave(place);
    };
    const acquire = async (keys: readonly Uint8Array[]): Promise<void> => {
      const written = [...new Set(keys.map(keyText))].sort();
      const next = this.#queue.join(BigInt(number), number, { written, read: [], ranges: [] });
      release();
      place = next;
      await next.turn;
      if (next.isHeld) expiry = this.#timers.after(this.#maxHoldMs, release);
    };
    return { acquire, release };
  }
}
