import { crc32c as nativeCrc32c } from '@node-rs/crc32';

/** Up to this many bytes a loop is faster than the call into the addon. */
const maxLoopBytes = 512;
/** Castagnoli's polynomial, with its bits reversed. */
const polynomial = 0x82f6_3b78;

/** Eight tables of 256 remainders. Table `n` is for a byte that `n` more bytes follow, so that eight bytes are taken in one step. */
const tables = Int32Array.from({ length: 8 * 256 }, (_, at) => {
  let remainder = at & 0xff;
  for (let bit = 0; bit < 8 * (1 + (at >> 8)); bit += 1)
    remainder = (remainder >>> 1) ^ (remainder & 1 ? polynomial : 0);
  return remainder;
});

function remainderOf(table: number, bytes: Uint8Array, at: number, state: number): number {
  return tables[(table << 8) | (((bytes[at] as number) ^ state) & 0xff)] as number;
}

/** The CRC32C of bytes, continued from the checksum of what came before them. */
export function crc32c(bytes: Uint8Array, before = 0): number {
  const { length } = bytes;
  if (length > maxLoopBytes) return nativeCrc32c(bytes, before);
  let state = ~before;
  let at = 0;
  for (; at + 8 <= length; at += 8) {
    state =
      remainderOf(7, bytes, at, state) ^
      remainderOf(6, bytes, at + 1, state >>> 8) ^
      remainderOf(5, bytes, at + 2, state >>> 16) ^
      remainderOf(4, bytes, at + 3, state >>> 24) ^
      remainderOf(3, bytes, at + 4, 0) ^
      remainderOf(2, bytes, at + 5, 0) ^
      remainderOf(1, bytes, at + 6, 0) ^
      remainderOf(0, bytes, at + 7, 0);
  }
  for (; at < length; at += 1) state = remainderOf(0, bytes, at, state) ^ (state >>> 8);
  return ~state >>> 0;
}
