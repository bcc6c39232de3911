import type { Runtime } from '@flotilla/runtime';

const gapMs = 10;

/**
 * Lets the rounds of all feeds of a client begin together, and at most every 10 ms. They then share a request for timestamps, the messages
 * to each store and each region's ReadIndex round, so that watching costs writers little. A round after a quiet time begins at once.
 */
export class RoundBeat {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  #lastMs = Number.NEGATIVE_INFINITY;
  #next: Promise<void> | undefined;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#runtime = runtime;
  }

  /** Resolves when a round may begin. */
  next(): Promise<void> {
    const { clock, timers } = this.#runtime;
    this.#next ??= new Promise((resolve) => {
      const beat = (): void => {
        this.#lastMs = clock.monotonicMs();
        this.#next = undefined;
        resolve();
      };
      const leftMs = this.#lastMs + gapMs - clock.monotonicMs();
      if (leftMs > 0) timers.after(leftMs, beat);
      else timers.defer(beat);
    });
    return this.#next;
  }
}
