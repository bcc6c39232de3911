/** Time after which bytes count for about a third. */
const memoryMs = 1_000;

/**
 * Divides one rate among the sources of writes. Every source is given the same limit, chosen so that all sources together reach the
 * rate: what a quiet source leaves unused goes to the busy ones.
 */
export class FairShare {
  readonly #recentBytes = new Map<number, number>();
  #agedAtMs = 0;

  count(source: number, bytes: number): void {
    this.#recentBytes.set(source, (this.#recentBytes.get(source) ?? 0) + bytes);
  }

  /** The part of the rate that each source may use: the part that the busiest source has had lately. */
  shareAt(nowMs: number): number {
    const kept = Math.exp((this.#agedAtMs - nowMs) / memoryMs);
    this.#agedAtMs = nowMs;
    let total = 0;
    let most = 0;
    for (const [source, bytes] of this.#recentBytes) {
      total += bytes;
      most = Math.max(most, bytes);
      if (bytes * kept < 1) this.#recentBytes.delete(source);
      else this.#recentBytes.set(source, bytes * kept);
    }
    return total > 0 ? most / total : 1;
  }
}
