/** Unused time that may be made up for. */
const burstMs = 100;

/** A token bucket whose rate changes. A write of any size may pass while the bucket is not overdrawn. */
export class Allowance {
  #bytesPerSecond = Number.POSITIVE_INFINITY;
  #expiresAtMs = Number.POSITIVE_INFINITY;
  #bytes = 0;
  #filledAtMs = 0;

  /** Infinite while there is no limit. */
  rateAt(nowMs: number): number {
    return nowMs < this.#expiresAtMs ? this.#bytesPerSecond : Number.POSITIVE_INFINITY;
  }

  /** Sets the rate from now on. After `lifeMs` there is no limit any more. */
  limit(bytesPerSecond: number, nowMs: number, lifeMs: number = Number.POSITIVE_INFINITY): void {
    this.#fill(nowMs);
    this.#bytesPerSecond = bytesPerSecond;
    this.#expiresAtMs = nowMs + lifeMs;
  }

  isOpen(nowMs: number): boolean {
    this.#fill(nowMs);
    return this.#bytes >= 0;
  }

  take(bytes: number): void {
    this.#bytes -= bytes;
  }

  #fill(nowMs: number): void {
    const bytesPerMs = this.rateAt(nowMs) / 1_000;
    this.#bytes = Number.isFinite(bytesPerMs)
      ? Math.min(this.#bytes + (nowMs - this.#filledAtMs) * bytesPerMs, burstMs * bytesPerMs)
      : 0;
    this.#filledAtMs = nowMs;
  }
}
