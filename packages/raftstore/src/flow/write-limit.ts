import type { CompactionDebt } from '@flotilla/engine';

/** Write buffers that the plan leaves unused, for writes that are not paced and for a compaction that is slower than expected. */
const reservedBuffers = 2;
/** The part of the room that may be planned with when little more than the reserve is left. */
const lastRoomShare = 1 / 4;
/** The speed is an average over compactions that read about this many write buffers. */
const speedWindowBuffers = 32;
/**
 * The limit stays above this part of the compactions' speed. LevelDB reads a byte 10 to 30 times on its way down the levels, so
 * compactions gain on such a rate at any size.
 */
const leastSpeedShare = 1 / 128;
/** That least rate takes at least this long to fill a write buffer, because compactions may have become slower since they were measured. */
const leastRateFillMs = 16_000;

/**
 * Computes how many bytes a second a database may take, so that the room in level 0 lasts until compactions have paid the debt:
 * the room, divided by the time that the debt takes at the speed that compactions have shown lately.
 *
 * Room and debt shrink together, so the limit is steady as long as the estimates hold. When an estimate is too optimistic, the room
 * shrinks faster than the debt, and the limit falls with the room.
 */
export class WriteLimit {
  #bytesPerSecond = Number.POSITIVE_INFINITY;
  #last: CompactionDebt | undefined;
  /** When a compaction was last seen to end, or the debt to begin. */
  #progressAtMs = 0;
  /** Bytes that recent compactions have read, and the time they took. Older compactions count for less. */
  #recentBytes = 0;
  #recentMs = 0;

  /** Infinite while there is no debt. */
  get bytesPerSecond(): number {
    return this.#bytesPerSecond;
  }

  update(debt: CompactionDebt, nowMs: number): void {
    this.#noteProgress(debt, nowMs);
    const { debtBytes, roomBytes, writeBufferBytes } = debt;
    if (debtBytes === 0) {
      this.#bytesPerSecond = Number.POSITIVE_INFINITY;
      return;
    }
    const bytesPerMs = this.#recentMs > 0 ? this.#recentBytes / this.#recentMs : 0;
    // A compaction that has been running for long is expected to need as long again. Before the first one ends, nothing else is known.
    const neededMs = Math.max(bytesPerMs > 0 ? debtBytes / bytesPerMs : 0, nowMs - this.#progressAtMs, 1);
    // Some writes always pass: only a write finds out that compactions have failed for good.
    const leastBytes = Math.max(roomBytes, writeBufferBytes / 4) * lastRoomShare;
    const plannedBytes = Math.max(roomBytes - reservedBuffers * writeBufferBytes, leastBytes);
    const leastBytesPerMs = Math.min(bytesPerMs * leastSpeedShare, writeBufferBytes / leastRateFillMs);
    this.#bytesPerSecond = 1_000 * Math.max(plannedBytes / neededMs, leastBytesPerMs);
  }

  /** The time is measured here, because LevelDB's own figure leaves out what else its one background thread does meanwhile. */
  #noteProgress(debt: CompactionDebt, nowMs: number): void {
    const last = this.#last;
    this.#last = debt;
    if (last === undefined || last.debtBytes === 0) {
      this.#progressAtMs = nowMs;
      return;
    }
    const bytes = debt.compactedBytes - last.compactedBytes;
    if (bytes > 0) {
      const kept = Math.exp(-bytes / (speedWindowBuffers * debt.writeBufferBytes));
      this.#recentBytes = this.#recentBytes * kept + bytes;
      this.#recentMs = this.#recentMs * kept + (nowMs - this.#progressAtMs);
    }
    if (bytes > 0 || debt.levelZeroTables < last.levelZeroTables) this.#progressAtMs = nowMs;
  }
}
