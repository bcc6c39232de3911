import { crc32c as nativeCrc32c } from '@node-rs/crc32';

/** Up to this many bytes a loop is faster than the call into the addon. */
const maxLoopBytes = 128;
/** Castagnoli's polynomial, with its bits reversed. */
const polynomial = 0x82f6_3b78;

const table = Int32Array.from({ length: 256 }, (_, byte) => {
  let remainder = byte;
  for (let bit = 0; bit < 8; bit += 1) remainder = (remainder >>> 1) ^ (remainder & 1 ? polynomial : 0);
  return remainder;
});

/** The CRC32C of bytes, continued from the checksum of what came before them. */
export function crc32c(bytes: Uint8Array, before = 0): number {
  if (bytes.length > maxLoopBytes) return nativeCrc32c(bytes, before);
  let state = ~before;
  for (let at = 0; at < bytes.length; at += 1)
    state = (table[(state ^ (bytes[at] as number)) & 0xff] as number) ^ (state >>> 8);
  return ~state >>> 0;
}
