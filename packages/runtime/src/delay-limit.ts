/** The bounds of a `DelayLimit`, as weights of requests. */
export interface LimitBounds {
  readonly least: number;
  readonly most: number;
  /** The delay that the requests under way may add to each other. */
  readonly delayMs: number;
}

/** Requests may take this many times as long as they do at the least limit, so that a slow disk or a long link is kept busy. */
const baseFactor = 1.5;
/** The base is the best of so many rounds, since any one may meet a pause. */
const roundsForBase = 8;
const largestRise = 1.25;
const largestFall = 0.25;

/**
 * How much work to have under way at once. Work beyond what keeps processors, disks and links busy only makes all requests slower. So the
 * limit rises while requests end within a target time, and falls while they take longer.
 *
 * The target includes the base: the time that requests take when few are under way, as over a long link. The base rises only by what is
 * measured at the least limit. Measured at any other, the delay that the limit causes would justify itself.
 */
export class DelayLimit {
  value: number;
  #baseMs = 0;
  /** The rounds at the least limit that were too slow for the base, and the best of them. */
  #slowRounds = 0;
  #bestSlowMs = Number.POSITIVE_INFINITY;

  constructor(first: number) {
    this.value = first;
  }

  /** Lowers the base a little. Where several limits share a bottleneck, each has measured the delay of the others as its base. */
  doubtBase(): void {
    this.#baseMs *= 0.99;
  }

  /** Takes in the mean time of a round of requests, all of which began under the present limit. `knownBaseMs` is a part of any request's time. */
  judge(meanMs: number, { delayMs, least, most }: LimitBounds, knownBaseMs = 0): void {
    this.#baseMs = Math.min(this.#baseMs, meanMs);
    const factor = (delayMs + baseFactor * Math.max(this.#baseMs, knownBaseMs)) / meanMs;
    if (this.value > least || factor >= 1) {
      this.#slowRounds = 0;
      this.#bestSlowMs = Number.POSITIVE_INFINITY;
    } else {
      this.#slowRounds += 1;
      this.#bestSlowMs = Math.min(this.#bestSlowMs, meanMs);
      if (this.#slowRounds >= roundsForBase) this.#baseMs = this.#bestSlowMs;
    }
    this.value = Math.min(most, Math.max(least, this.value * Math.min(largestRise, Math.max(largestFall, factor))));
  }
}
