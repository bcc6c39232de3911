/** A write shows that the disk is quick if it ends within this many milliseconds, plus the time of its bytes at this rate. */
const quickMs = 1;
const quickBytesPerMs = 128 * 1024;
/** The disk counts as slow after this many writes without a quick one, or while writes take this long on average. */
const slowWrites = 16;
const slowAverageMs = 5;

/**
 * Decides whether the log is written by the store's own thread, which saves two changes of threads, or by libuv's pool, so that a slow disk
 * holds up only the commands that wait for it.
 *
 * The time of a write includes the wait for a core, and in the pool the wait for the event loop. So the quickest recent write tells most about
 * the disk. By the average alone, a busy store would take its disk for slow and become busier still.
 */
export class WriteLatency {
  #averageMs = 0;
  #sinceQuick = 0;

  get isSlow(): boolean {
    return this.#sinceQuick >= slowWrites || this.#averageMs > slowAverageMs;
  }

  /** Notes how long a write took. */
  note(ms: number, bytes: number): void {
    this.#averageMs += (ms - this.#averageMs) / 8;
    this.#sinceQuick = ms < quickMs + bytes / quickBytesPerMs ? 0 : this.#sinceQuick + 1;
  }
}
