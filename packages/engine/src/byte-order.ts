import { compareKeys } from '@flotilla/region';

/** Orders byte strings as every engine does: byte by byte, unsigned, a prefix first. */
export function compareBytes(left: Uint8Array, right: Uint8Array): number {
  return compareKeys(left, right);
}

/** Whether a range has an end; a missing or empty one is the end of the key space. */
export function hasEnd(end: Uint8Array | undefined): end is Uint8Array {
  return end !== undefined && end.length > 0;
}
