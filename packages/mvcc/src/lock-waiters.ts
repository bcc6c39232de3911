import { keyText } from '@flotilla/region';
import type { Timers } from '@flotilla/runtime';

/** Tells clients that wait for locks when a lock has gone, so that they need not ask again and again. */
export class LockWaiters {
  readonly #timers: Timers;
  readonly #waiting = new Map<string, Set<() => void>>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Clients that wait. */
  get size(): number {
    return [...this.#waiting.values()].reduce((sum, waiting) => sum + waiting.size, 0);
  }

  /** Resolves when the lock of a key goes, or after `waitMs`. */
  wait(clusterKey: Uint8Array, waitMs: number): Promise<void> {
    const name = keyText(clusterKey);
    return new Promise((resolve) => {
      const waiting = this.#waiting.get(name) ?? new Set();
      const end = (): void => {
        timer.cancel();
        waiting.delete(end);
        if (waiting.size === 0 && this.#waiting.get(name) === waiting) this.#waiting.delete(name);
        resolve();
      };
      const timer = this.#timers.after(waitMs, end);
      waiting.add(end);
      this.#waiting.set(name, waiting);
    });
  }

  /** The lock of a key has gone. */
  wake(clusterKey: Uint8Array): void {
    if (this.#waiting.size === 0) return;
    for (const end of [...(this.#waiting.get(keyText(clusterKey)) ?? [])]) end();
  }

  wakeAll(): void {
    for (const waiting of [...this.#waiting.values()]) for (const end of [...waiting]) end();
  }
}
