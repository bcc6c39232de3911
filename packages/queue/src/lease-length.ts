import { limits } from './queue-limits.ts';

/**
 * The time for which a worker writes its lease. That is the option `leaseMs`, unless rounds are too slow for it: jobs begin and go on only
 * while the worker trusts its lease, which has to outlast the round that wrote it and the round that renews it.
 *
 * A round at most doubles the lease, so that a single outage does not delay the return of a dead worker's jobs by much.
 */
export class LeaseLength {
  readonly #leastMs: number;
  /** What each of the last rounds would have needed. */
  readonly #needsMs: number[] = [];

  constructor(leaseMs: number) {
    this.#leastMs = leaseMs;
  }

  /**
   * The lease of the next round. `trustedForMs` is how much longer the worker trusts the stored lease. The worker may never learn the round's
   * outcome, so the round must not end the lease earlier.
   */
  next(trustedForMs: number): number {
    return Math.max(this.#leastMs, ...this.#needsMs, Math.floor(trustedForMs / limits.trustedShare));
  }

  /** Takes in how long it took to commit a round with that lease, with the rounds that failed before it. */
  noteCommit(tookMs: number, leaseMs: number): void {
    const needMs = Math.min(Math.ceil(limits.roundsPerLease * tookMs), 2 * leaseMs, limits.maxLeaseMs);
    if (this.#needsMs.push(needMs) > limits.roundsOfLongLease) this.#needsMs.shift();
  }
}
