import { type Timers, whenAborted } from '@flotilla/runtime';

/** Lets loops wait until something has changed that they may care about. */
export class Wakeup {
  readonly #timers: Timers;
  readonly #waiting = new Set<() => void>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Resolves at the next `wake`, or after `timeoutMs`. Rejects with the signal's reason. */
  wait(signal: AbortSignal, timeoutMs?: number): Promise<void> {
    if (signal.aborted) return Promise.reject(signal.reason);
    return new Promise((resolve, reject) => {
      const end = (): void => {
        this.#waiting.delete(end);
        timer?.cancel();
        stopListening();
        if (signal.aborted) reject(signal.reason);
        else resolve();
      };
      const timer = timeoutMs === undefined ? undefined : this.#timers.after(timeoutMs, end);
      const stopListening = whenAborted(signal, end);
      this.#waiting.add(end);
    });
  }

  /** Resolves once `isDone` holds. */
  async until(signal: AbortSignal, isDone: () => boolean): Promise<void> {
    while (!isDone()) await this.wait(signal);
  }

  wake(): void {
    for (const end of [...this.#waiting]) end();
  }
}
