/** One pair as bytes. */
export interface BytePair {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  /** The timestamps of the write that made an entry of a collection. A transaction's own writes have none. */
  readonly commitTs?: bigint | undefined;
  readonly startTs?: bigint | undefined;
}
