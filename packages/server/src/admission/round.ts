/** Measures how long a work queue's requests take, from their beginning to the end of the turn in which they are answered. */
export class Round {
  #startMs = Number.NEGATIVE_INFINITY;
  /** The requests that have ended in this turn: their weight, and their starts times their weights. */
  #endedWeight = 0;
  #endedStartsMs = 0;
  /** The same for the times of those that have ended in earlier turns. */
  #weight = 0;
  #timesMs = 0;

  /** Takes in a request that has ended. One that began before the round tells nothing of the present limit. */
  noteEnd(weight: number, startMs: number): void {
    if (startMs < this.#startMs) return;
    this.#endedWeight += weight;
    this.#endedStartsMs += weight * startMs;
  }

  /** To be called at the end of a turn. Once requests of `weight` have ended, it returns their mean time, and the next round begins. */
  finish(weight: number, nowMs: number): number | undefined {
    this.#weight += this.#endedWeight;
    this.#timesMs += this.#endedWeight * nowMs - this.#endedStartsMs;
    this.#endedWeight = 0;
    this.#endedStartsMs = 0;
    if (this.#weight < weight) return undefined;
    const meanMs = Math.max(0, this.#timesMs / this.#weight);
    this.#startMs = nowMs;
    this.#weight = 0;
    this.#timesMs = 0;
    return meanMs;
  }
}
