import { nextTurn, type Runtime } from '@flotilla/runtime';

/** Long work that yields after every few milliseconds of it, so that its caller can let others have their turn. */
export type Steps<Result> = Generator<void, Result, void>;

/**
 * The weight of one step: the bytes that could be read from the database in its time. A put takes several turns of the event loop, and
 * waits for a step in each.
 */
export const stepWeight = 256 * 1024;

/** The weights of work other than reading bytes. */
export const weights = { lookUp: 2_048, deletion: 512, encoding: 256, visit: 32 } as const;

/** Adds up work of several kinds, so that many small parts end a step as one large part does. */
export class StepMeter {
  #weight = 0;

  /** Counts work. Returns true when the step is full, and the caller has to yield. */
  spend(weight: number): boolean {
    this.#weight += weight;
    if (this.#weight < stepWeight) return false;
    this.#weight = 0;
    return true;
  }
}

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
    this.#last = this.#last.then(() => nextTurn(this.#timers));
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
