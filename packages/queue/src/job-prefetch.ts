import { limits } from './queue-limits.ts';

/** The weight of the latest job in the mean. */
const weight = 1 / 8;

/**
 * Judges by a worker's latest jobs how many to prefetch beyond its slots. A round costs about the same for one job as for thirty, and
 * each round may conflict with those of other workers.
 */
export class JobPrefetch {
  readonly #concurrency: number;
  #meanMs = 0;
  /** The jobs that have ended since the mean became quick. The prefetch grows with them. */
  #quickJobs = 0;

  constructor(concurrency: number) {
    this.#concurrency = concurrency;
  }

  get prefetch(): number {
    return Math.floor(
      Math.min(
        limits.maxPrefetchJobs,
        limits.prefetchPerQuickJob * this.#quickJobs,
        this.#jobsWithin(limits.prefetchMs),
      ),
    );
  }

  noteJob(ms: number): void {
    this.#meanMs = this.#quickJobs === 0 ? ms : this.#meanMs + weight * (ms - this.#meanMs);
    this.#quickJobs = this.#meanMs < limits.quickJobMs ? this.#quickJobs + 1 : 0;
  }

  /** Takes in that the prefetch was not used in time. */
  reset(): void {
    this.#quickJobs = 0;
  }

  /** Whether so many waiting jobs keep the slots busy for longer than the next round would take. */
  outlastsRound(waiting: number, roundMs: number): boolean {
    return waiting > 2 * this.#jobsWithin(roundMs);
  }

  #jobsWithin(ms: number): number {
    return (this.#concurrency * ms) / Math.max(this.#meanMs, 0.001);
  }
}
