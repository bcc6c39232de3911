import { keyText } from '@flotilla/region';
import type { TimerHandle, Timers } from '@flotilla/runtime';

interface Waiting {
  readonly names: readonly string[];
  readonly timer: TimerHandle;
  readonly resolve: (leave: () => void) => void;
}

/**
 * Lets the retries of one client take turns on the keys that they write, so that they do not conflict with each other again. This is
 * an optimisation alone: a retry that has waited too long runs out of turn, and the stores decide as ever.
 */
export class RetryQueue {
  readonly #timers: Timers;
  /** The keys that are taken, each with the retries that wait for it. A retry waits for one key at a time and holds none meanwhile. */
  readonly #taken = new Map<string, Set<Waiting>>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Resolves when all keys are free, or after `waitMs`, with the function that ends the turn. */
  enter(keys: readonly Uint8Array[], waitMs: number): Promise<() => void> {
    return new Promise((resolve) => {
      const names = keys.map(keyText);
      const timer = this.#timers.after(waitMs, () => {
        for (const name of names) this.#taken.get(name)?.delete(waiting);
        resolve(() => {});
      });
      const waiting = { names, timer, resolve };
      this.#admit(waiting);
    });
  }

  #admit(waiting: Waiting): void {
    const { names, resolve, timer } = waiting;
    const blocked = names.find((name) => this.#taken.has(name));
    if (blocked !== undefined) {
      this.#taken.get(blocked)?.add(waiting);
      return;
    }
    timer.cancel();
    for (const name of names) this.#taken.set(name, new Set());
    resolve(() => this.#leave(names));
  }

  #leave(names: readonly string[]): void {
    const next = names.flatMap((name) => [...(this.#taken.get(name) ?? [])]);
    for (const name of names) this.#taken.delete(name);
    for (const waiting of next) this.#admit(waiting);
  }
}
