import type { Clock } from './clock.ts';

/**
 * The `processClock` of the thread that started this one, as this thread can tell it. Node counts `process.hrtime` from one origin in
 * all threads, while Bun and Deno start it at zero in each thread. The parent therefore sends readings of its clock, and this clock
 * moves forward whenever a reading shows that it is behind.
 *
 * Invariant: it never goes back, and is never ahead of the parent's clock, because a reading is already old when it arrives. It is
 * behind by the time that the quickest reading took to arrive, and on Node not at all. A deadline that is computed from it is
 * therefore never too late.
 */
export class ThreadClock implements Clock {
  readonly #own: Clock;
  /** At least 0: the clock of a thread does not start before that of its parent. */
  #offsetMs = 0;

  /** @param own The `processClock` of this thread. */
  constructor(own: Clock) {
    this.#own = own;
  }

  /** Takes in a reading of the parent's monotonic clock that was made before this call. */
  catchUp(parentMs: number): void {
    this.#offsetMs = Math.max(this.#offsetMs, parentMs - this.#own.monotonicMs());
  }

  monotonicMs(): number {
    return this.#own.monotonicMs() + this.#offsetMs;
  }

  wallMs(): number {
    return this.#own.wallMs();
  }
}
