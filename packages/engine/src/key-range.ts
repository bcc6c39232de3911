/** A half-open range of keys in byte order; a missing or empty `end` is the end of the key space. */
export interface KeyRange {
  readonly start: Uint8Array;
  readonly end?: Uint8Array | undefined;
}
