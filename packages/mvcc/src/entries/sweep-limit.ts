import { Semaphore, type Timers } from '@flotilla/runtime';

/** The most expired keys that a store removes at once. */
export const sweptKeysAtOnce = 64;
/** A step that takes longer gives its permit back, so that a region without a majority does not stop the others. */
const maxPermitMs = 250;

/**
 * Limits the keys that all sweepers of a store remove at once. Their steps would otherwise get their timestamps together and be decided in
 * one turn of the event loop, so that the pause for clients would grow with the number of regions.
 */
export class SweepLimit {
  readonly #timers: Pick<Timers, 'after'>;
  readonly #keys = new Semaphore(sweptKeysAtOnce);

  constructor(timers: Pick<Timers, 'after'>) {
    this.#timers = timers;
  }

  /** Runs a step that removes some keys, after those that came before it have left room. */
  async run<Result>(keys: number, step: () => Promise<Result>): Promise<Result> {
    const permit = this.#keys.acquire(undefined, keys);
    await permit.wait;
    const timer = this.#timers.after(maxPermitMs, permit.release);
    return step().finally(() => {
      timer.cancel();
      permit.release();
    });
  }
}
