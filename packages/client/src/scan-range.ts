/** A key with its value. */
export interface Pair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** Which pairs a scan returns. */
export interface ScanRange {
  /** The first key, included; empty or left out for the very first. */
  readonly start?: Uint8Array | undefined;
  /** Where the range ends, excluded; empty or left out for the end of all keys. */
  readonly end?: Uint8Array | undefined;
  /** The most pairs; a whole number of at least 0. Without it, all. */
  readonly limit?: number | undefined;
  /** Reads the same range in descending order: `start` stays the low bound, and `limit` counts from `end`. */
  readonly reverse?: boolean | undefined;
}
