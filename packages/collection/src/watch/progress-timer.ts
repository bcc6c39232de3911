import type { Runtime } from '@flotilla/runtime';

/**
 * Says when a quiet watch owes its reader a newer position. Those times are multiples of the period, so that all watches of a client ask
 * together, and share a timestamp and each region's watermark. No timer runs while the reader does not wait.
 */
export class ProgressTimer {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #periodMs: number;
  readonly #ask: () => void;
  #dueAtMs: number;
  #isDue = false;

  /** `ask` is called at each of these times at which the reader waits. */
  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, periodMs: number, ask: () => void) {
    this.#runtime = runtime;
    this.#periodMs = periodMs;
    this.#ask = ask;
    this.#dueAtMs = this.#multipleAfter(runtime.clock.monotonicMs());
  }

  /** Runs the timer until `wait` has ended. */
  during<Result>(wait: Promise<Result>): Promise<Result> {
    const { clock, timers } = this.#runtime;
    const plan = () => timers.after(Math.max(0, this.#dueAtMs - clock.monotonicMs()), fire);
    const fire = (): void => {
      // A timer may be a little early.
      this.#dueAtMs = this.#multipleAfter(Math.max(clock.monotonicMs(), this.#dueAtMs + this.#periodMs / 2));
      this.#isDue = true;
      timer = plan();
      this.#ask();
    };
    let timer = plan();
    return wait.finally(() => timer.cancel());
  }

  /** Whether such a time has come since the last call. */
  takeDue(): boolean {
    const isDue = this.#isDue;
    this.#isDue = false;
    return isDue;
  }

  #multipleAfter(timeMs: number): number {
    return (Math.floor(timeMs / this.#periodMs) + 1) * this.#periodMs;
  }
}
