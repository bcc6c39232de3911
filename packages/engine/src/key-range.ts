import { compareBytes, hasEnd } from './byte-order.ts';

/** A half-open range of keys in byte order; a missing or empty `end` is the end of the key space. */
export interface KeyRange {
  readonly start: Uint8Array;
  readonly end?: Uint8Array | undefined;
}

/** Whether some key lies in both ranges. */
export function rangesOverlap(left: KeyRange, right: KeyRange): boolean {
  const start = compareBytes(left.start, right.start) > 0 ? left.start : right.start;
  return endsAfter(left, start) && endsAfter(right, start);
}

function endsAfter({ end }: KeyRange, key: Uint8Array): boolean {
  return !hasEnd(end) || compareBytes(key, end) < 0;
}
