/** Counts base ticks down to the next time that something is due. */
export class Countdown {
  readonly #intervalTicks: number;
  #leftTicks: number;

  /** Due for the first time after `firstTicks`, then after each `intervalTicks`; never, if both are infinite. */
  constructor(intervalTicks: number, firstTicks: number = intervalTicks) {
    this.#intervalTicks = intervalTicks;
    this.#leftTicks = firstTicks;
  }

  /** Advances by `ticks` and returns whether the countdown is due. It stays due until `restart` is called. */
  pass(ticks = 1): boolean {
    this.#leftTicks -= ticks;
    return this.#leftTicks <= 0;
  }

  /** Waits for a whole interval again. */
  restart(): void {
    this.#leftTicks = this.#intervalTicks;
  }

  /** Is due at the next tick, however much of the interval is left. */
  hurry(): void {
    this.#leftTicks = Math.min(this.#leftTicks, 1);
  }
}
