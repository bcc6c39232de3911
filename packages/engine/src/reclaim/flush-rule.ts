// LevelDB compacts a table once a few hundred reads have passed it in vain, and classic-level cannot turn that off. So under reads a flush
// of the write buffer is followed by a rewrite of all that the new table overlaps, however small that table is. With scattered keys that
// is the whole database. Whoever wants a flush before the buffer is full asks the rule in this file.

/** A flush that is being considered. */
export interface EarlyFlush {
  /** The bytes that the flush gives back. */
  readonly gainBytes: number;
  /** The bytes of tables that LevelDB may rewrite because of the flush. */
  readonly rewriteBytes: number;
  /** The time since a flush last gave back bytes of this kind, or else since the start. */
  readonly waitedMs: number;
}

/** A rewrite of this size writes no more than the flush of a full buffer does, and is allowed once in this time. */
const small = { bytes: 64 * 1024 * 1024, everyMs: 60_000 };
/** The bytes that may be rewritten at once for each byte gained. Below 1, because a rewrite may leave as many bytes behind as it writes. */
const firstPrice = 0.5;
/** The price rises by one byte in this time, so that no waste stays for ever. */
const priceStepMs = 10 * 60_000;

/** Whether the rewrite is small, by itself or beside the gain. Both bounds begin anew with each flush, so flushes cannot feed each other. */
export function isWorthFlushing({ gainBytes, rewriteBytes, waitedMs }: EarlyFlush): boolean {
  const smallBytes = small.bytes * Math.min(1, waitedMs / small.everyMs);
  return gainBytes > 0 && rewriteBytes <= Math.max(smallBytes, gainBytes * (firstPrice + waitedMs / priceStepMs));
}
