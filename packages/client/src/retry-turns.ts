import type { CallDeadline } from './call-deadline.ts';

/** So many requests keep trying at their own pace, which finds a new leader as soon as thousands would. */
const mostPausing = 32;

/**
 * Lets the requests that one destination keeps refusing take turns with their retries. Thousands that each tried several times a second
 * would take the processors of client and stores from the calls that can be served.
 *
 * Invariant: a request waits for its turn only while others pause, and the end of a pause passes the turn on.
 */
export class RetryTurns {
  /** The oldest first. */
  readonly #waiting = new Set<() => void>();
  #pausing = 0;

  /** Runs the pause before a retry in its turn. The wait for the turn ends early at the deadline. `pause` must not reject. */
  async take(deadline: CallDeadline, pause: () => Promise<void>): Promise<void> {
    if (this.#pausing >= mostPausing && deadline.ended === undefined) {
      await new Promise<void>((resolve) => {
        const wake = (): void => {
          this.#waiting.delete(wake);
          leave();
          resolve();
        };
        const leave = deadline.onEnd(wake);
        this.#waiting.add(wake);
      });
    }
    this.#pausing += 1;
    await pause();
    this.#pausing -= 1;
    if (this.#pausing < mostPausing) this.#waiting.values().next().value?.();
  }

  /** Ends all waits for a turn, because a request has got through or has found another way. */
  wakeAll(): void {
    if (this.#waiting.size > 0) for (const wake of this.#waiting) wake();
  }
}
