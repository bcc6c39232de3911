import { CancelledError, DeadlineExceededError } from '@flotilla/client';
import type { Runtime } from '@flotilla/runtime';
import { warnWhileWaiting } from './wait-warnings.ts';

/** What ends a node's wait for other nodes. Without them the wait has no limit. */
export interface WaitLimits {
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs?: number | undefined;
}

/** Watches the start of a node inside a program, which has no log: limits its waits for other nodes, and tells for whom it waits. */
export class NodeWait {
  readonly #ending = new AbortController();
  readonly #name: string;
  readonly #limits: WaitLimits;
  readonly #timers: Runtime['timers'];
  #waitsFor: (() => string) | undefined;

  constructor(directory: string, limits: WaitLimits, { timers }: Runtime) {
    this.#name = `node of ${directory}`;
    this.#limits = limits;
    this.#timers = timers;
    if (limits.signal?.aborted) this.#cancel();
    limits.signal?.addEventListener('abort', this.#cancel);
  }

  /** Aborts with the error for the caller, when the caller gives up or a wait takes too long. */
  get signal(): AbortSignal {
    return this.#ending.signal;
  }

  /** Begins a wait, which lasts until the result is disposed of. */
  begin(waitsFor: () => string): Disposable {
    const { timeoutMs } = this.#limits;
    const giveUp = (): void => {
      this.#ending.abort(new DeadlineExceededError(`the ${this.#name} has waited ${timeoutMs} ms for ${waitsFor()}`));
    };
    const limit = timeoutMs === undefined ? undefined : this.#timers.after(timeoutMs, giveUp);
    const warnings = warnWhileWaiting(this.#timers, this.signal, () => `The ${this.#name} waits for ${waitsFor()}`);
    this.#waitsFor = waitsFor;
    return {
      [Symbol.dispose]: () => {
        this.#waitsFor = undefined;
        limit?.cancel();
        warnings[Symbol.dispose]();
      },
    };
  }

  /** From now on the caller's signal has no effect. */
  [Symbol.dispose](): void {
    this.#limits.signal?.removeEventListener('abort', this.#cancel);
  }

  readonly #cancel = (): void => {
    const detail = this.#waitsFor === undefined ? '' : ` while the ${this.#name} waited for ${this.#waitsFor()}`;
    this.#ending.abort(new CancelledError(`the caller gave up${detail}`, { cause: this.#limits.signal?.reason }));
  };
}
