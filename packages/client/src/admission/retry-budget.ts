import type { Clock } from '@flotilla/runtime';

/** Each request that is served earns this part of a retry, and each second earns this many. */
const earnedByAnswer = 0.1;
const earnedBySecond = 10;

/**
 * Bounds the retries of requests that a store has refused for overload, as gRPC's throttling does. A full budget carries a client over a
 * moment of crowding. Once it is spent, retries add at most a tenth to the requests that succeed, and further refusals go to the caller.
 */
export class RetryBudget {
  readonly #most: number;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #left: number;
  #takenAtMs = Number.NEGATIVE_INFINITY;

  constructor(most: number, clock: Pick<Clock, 'monotonicMs'>) {
    this.#most = most;
    this.#left = most;
    this.#clock = clock;
  }

  noteServed(): void {
    this.#left += earnedByAnswer;
  }

  /** Spends one retry, if one is left. */
  take(): boolean {
    const nowMs = this.#clock.monotonicMs();
    this.#left = Math.min(this.#most, this.#left + (earnedBySecond * (nowMs - this.#takenAtMs)) / 1_000);
    this.#takenAtMs = nowMs;
    if (this.#left < 1) return false;
    this.#left -= 1;
    return true;
  }
}
