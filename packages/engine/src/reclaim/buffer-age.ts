// LevelDB's write buffer is sized for heavy loads. Under a light one it takes many minutes to fill, and meanwhile keeps every overwritten
// and deleted value twice, in memory and in its log file. Compactions wait for four such buffers. So a buffer that fills slowly is
// written out early, which costs a light load little and never happens under a heavy one.

/** A smaller buffer is not worth a table. */
const leastBytes = 8 * 1024 * 1024;
/** A buffer of 64 MiB is full before this time from about 1 MB a second on. */
const leastAgeMs = 60_000;

/** Follows how long LevelDB has been writing to the same buffer. */
export class BufferAge {
  #logNumber: number | undefined;
  #sinceMs = 0;

  /** Whether to write the buffer out now. `log` has the number of LevelDB's newest log file, and the bytes of its log files. */
  isDue(log: { readonly newest: number; readonly bytes: number }, nowMs: number): boolean {
    if (log.newest !== this.#logNumber) {
      this.#logNumber = log.newest;
      this.#sinceMs = nowMs;
    }
    return log.bytes >= leastBytes && nowMs - this.#sinceMs >= leastAgeMs;
  }
}
