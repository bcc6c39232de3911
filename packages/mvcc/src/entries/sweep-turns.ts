import type { Timers } from '@flotilla/runtime';

/** The most expired keys that a store removes at once. */
export const sweptKeysAtOnce = 64;
/** A step that takes longer no longer counts, so that a region without a majority does not stop the others. */
const maxTurnMs = 250;

/**
 * Lets the sweepers of a store take turns. Their steps would otherwise get their timestamps together and be decided in one turn of the
 * event loop, so that the pause for clients would grow with the number of regions.
 */
export class SweepTurns {
  readonly #timers: Pick<Timers, 'after'>;
  readonly #waiting: { readonly keys: number; readonly begin: () => void }[] = [];
  #freeKeys = sweptKeysAtOnce;

  constructor(timers: Pick<Timers, 'after'>) {
    this.#timers = timers;
  }

  /** Runs a step that removes up to `sweptKeysAtOnce` keys, after those that came before it have left room. */
  async run<Result>(keys: number, step: () => Promise<Result>): Promise<Result> {
    await new Promise<void>((begin) => {
      this.#waiting.push({ keys, begin });
      this.#admit();
    });
    let heldKeys = keys;
    const leave = (): void => {
      timer.cancel();
      this.#freeKeys += heldKeys;
      heldKeys = 0;
      this.#admit();
    };
    const timer = this.#timers.after(maxTurnMs, leave);
    return step().finally(leave);
  }

  #admit(): void {
    for (let [next] = this.#waiting; next !== undefined && next.keys <= this.#freeKeys; [next] = this.#waiting) {
      this.#waiting.shift();
      this.#freeKeys -= next.keys;
      next.begin();
    }
  }
}
