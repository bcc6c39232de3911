import type { Clock } from '@flotilla/runtime';

/** The token bucket of one store. */
interface Bucket {
  readonly tokens: number;
  readonly atMs: number;
}

/** Rounding must not keep a bucket that is full from giving. */
const enough = 1 - 1e-9;

/**
 * How many replicas each store may still get: a bucket that fills at a steady rate and holds a second's worth, one at least.
 * Tokens are never given back, as the work may have begun.
 */
export class StoreLimits {
  readonly #clock: Clock;
  readonly #perMinute: () => number;
  readonly #buckets = new Map<number, Bucket>();

  /** `perMinute` is read at each use; 0: no limit. */
  constructor(clock: Clock, perMinute: () => number) {
    this.#clock = clock;
    this.#perMinute = perMinute;
  }

  isSpent(storeId: number): boolean {
    return this.#perMinute() > 0 && this.#tokensOf(storeId) < enough;
  }

  take(storeId: number): void {
    if (this.#perMinute() === 0) return;
    this.#buckets.set(storeId, { tokens: this.#tokensOf(storeId) - 1, atMs: this.#clock.monotonicMs() });
  }

  #tokensOf(storeId: number): number {
    const perSecond = this.#perMinute() / 60;
    const most = Math.max(1, perSecond);
    const bucket = this.#buckets.get(storeId);
    if (bucket === undefined) return most;
    return Math.min(most, bucket.tokens + (perSecond * (this.#clock.monotonicMs() - bucket.atMs)) / 1000);
  }
}
