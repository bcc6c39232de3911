import type { Runtime } from '@flotilla/runtime';

/** Spreads the work of one collection over a time. Once that time is over, nothing rests. */
export class Pace {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #beganMs: number;
  #spreadMs: number;
  #wake: (() => void) | undefined;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, spreadMs: number) {
    this.#runtime = runtime;
    this.#beganMs = runtime.clock.monotonicMs();
    this.#spreadMs = spreadMs;
  }

  get elapsedMs(): number {
    return this.#runtime.clock.monotonicMs() - this.#beganMs;
  }

  get leftMs(): number {
    return Math.max(0, this.#spreadMs - this.elapsedMs);
  }

  async rest(wantedMs: number): Promise<void> {
    const restMs = Math.floor(Math.min(wantedMs, this.leftMs));
    if (restMs <= 0) return;
    await new Promise<void>((resolve) => {
      const timer = this.#runtime.timers.after(restMs, resolve);
      timer.keepAlive?.(false);
      this.#wake = () => {
        timer.cancel();
        resolve();
      };
    });
  }

  /** Ends the time now. */
  hurry(): void {
    this.#spreadMs = 0;
    this.#wake?.();
  }
}
