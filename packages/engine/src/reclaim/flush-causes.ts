import { isWorthFlushing } from './flush-rule.ts';

/**
 * The write buffer is sized for heavy loads. Under a light one it takes many minutes to fill, and meanwhile keeps every overwritten and
 * deleted value, in memory and in its log file. A smaller buffer is not worth a table, and a younger one may be full soon.
 */
const slowBuffer = { leastBytes: 8 * 1024 * 1024, leastAgeMs: 60_000 };
/** A database rests if it takes fewer bytes between two looks. */
const restingBytes = 16 * 1024;
/** The scheduler balances by free space, so deleted bytes do not wait once they are this share of the free bytes. */
const scarceShare = 0.05;
/**
 * A bulk deletion removes `leastBytes` more than the database takes meanwhile, which no steady load can do. Those bytes have filled half
 * a write buffer when they were written, so bulk deletions add at most two flushes to each that full buffers have caused.
 * The deletion has ended once the database shrinks by less than `endingBytes` between two looks.
 */
const bulk = { leastBytes: 32 * 1024 * 1024, endingBytes: 256 * 1024 };

/** The state of a database at one of the looks that come every few seconds. */
export interface Look {
  readonly nowMs: number;
  /** The number of LevelDB's newest log file, and the bytes of its log files. */
  readonly log: { readonly newest: number; readonly bytes: number };
  /** The bytes of the tables of all levels. */
  readonly tableBytes: number;
  /** The bytes that the database has taken since it was opened. */
  readonly writtenBytes: number;
  /** An estimate of the part of all written bytes that deletes have made useless since then, the deletes themselves included. */
  readonly removedBytes: number;
}

/** Works out gain, rewrite and wait for each cause of an early flush, and asks `flush-rule.ts`. The answers hold for the last look. */
export class FlushCauses {
  #look: Look;
  #bufferBeganMs: number;
  #reclaimedAtMs: number;
  #isResting = false;
  /** How far the data have shrunk from their greatest size since the last bulk deletion was reclaimed. */
  #shrunkBytes = 0;
  #bulkDeletion: 'none' | 'underWay' | 'ended' = 'none';

  constructor(nowMs: number) {
    this.#look = { nowMs, log: { newest: 0, bytes: 0 }, tableBytes: 0, writtenBytes: 0, removedBytes: 0 };
    this.#bufferBeganMs = nowMs;
    this.#reclaimedAtMs = nowMs;
  }

  see(look: Look): void {
    if (look.log.newest !== this.#look.log.newest) this.#bufferBeganMs = look.nowMs;
    const writtenBytes = look.writtenBytes - this.#look.writtenBytes;
    const lostBytes = look.removedBytes - this.#look.removedBytes - writtenBytes;
    this.#isResting = writtenBytes < restingBytes;
    this.#shrunkBytes = Math.max(0, this.#shrunkBytes + lostBytes);
    if (this.#bulkDeletion !== 'none' || this.#shrunkBytes >= bulk.leastBytes)
      this.#bulkDeletion = lostBytes < bulk.endingBytes ? 'ended' : 'underWay';
    this.#look = look;
  }

  /** Notes the end of a compaction of deleted ranges. */
  reclaimed(nowMs: number): void {
    this.#reclaimedAtMs = nowMs;
    if (this.#bulkDeletion !== 'ended') return;
    this.#bulkDeletion = 'none';
    this.#shrunkBytes = 0;
  }

  forSlowBuffer(): boolean {
    const { log, nowMs, tableBytes } = this.#look;
    const waitedMs = nowMs - this.#bufferBeganMs;
    const isSlow = log.bytes >= slowBuffer.leastBytes && waitedMs >= slowBuffer.leastAgeMs;
    return isSlow && isWorthFlushing({ gainBytes: log.bytes, rewriteBytes: tableBytes, waitedMs });
  }

  forLeftTables(gainBytes: number): boolean {
    const { log, nowMs, tableBytes } = this.#look;
    // An empty buffer makes no table.
    const rewriteBytes = log.bytes === 0 ? 0 : tableBytes;
    return isWorthFlushing({ gainBytes, rewriteBytes, waitedMs: nowMs - this.#bufferBeganMs });
  }

  forDeletes(gainBytes: number, availableBytes = Number.POSITIVE_INFINITY): boolean {
    if (this.#bulkDeletion === 'ended' || gainBytes >= scarceShare * availableBytes) return true;
    const { nowMs, tableBytes } = this.#look;
    // The last buffer before a rest has to be flushed once in any case, and only new deletes can ask for another flush.
    const rewriteBytes = this.#isResting ? 0 : Math.max(0, tableBytes - gainBytes);
    return isWorthFlushing({ gainBytes, rewriteBytes, waitedMs: nowMs - this.#reclaimedAtMs });
  }
}
