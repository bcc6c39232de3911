import type { Runtime } from '@flotilla/runtime';

/** Long work that yields after every few milliseconds of it, so that its caller can let others have their turn. */
export type Steps<Result> = Generator<void, Result, void>;

/** Does all the work now. */
export function runAtOnce<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}

/** Gives each turn of the event loop to one waiter, in their order: many long reads delay other callers no more than one does. */
export class Turns {
  readonly #timers: Pick<Runtime['timers'], 'defer'>;
  #last: Promise<void> = Promise.resolve();

  constructor(timers: Pick<Runtime['timers'], 'defer'>) {
    this.#timers = timers;
  }

  next(): Promise<void> {
    this.#last = this.#last.then(() => new Promise((resolve) => this.#timers.defer(resolve)));
    return this.#last;
  }

  /** Does the work, a step in each turn. `check` runs before each step, and throws to give the work up. */
  async run<Result>(steps: Steps<Result>, check?: () => void): Promise<Result> {
    for (;;) {
      check?.();
      const step = steps.next();
      if (step.done === true) return step.value;
      await this.next();
    }
  }
}
