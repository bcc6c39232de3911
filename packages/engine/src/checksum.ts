import { crc32c as nativeCrc32c } from '@node-rs/crc32';

/** Up to this many bytes a loop is faster than the call into the addon. */
const maxLoopBytes = 160;
/** Castagnoli's polynomial, with its bits reversed. */
const polynomial = 0x82f6_3b78;

/** Eight tables of 256 remainders. Table `n` is for a byte that `n` more bytes follow, so that eight bytes are taken in one step. */
const tables = new Int32Array(8 * 256);
for (let byte = 0; byte < 256; byte += 1) {
  let remainder = byte;
  for (let bit = 0; bit < 8; bit += 1) remainder = (remainder >>> 1) ^ (remainder & 1 ? polynomial : 0);
  tables[byte] = remainder;
}
for (let at = 256; at < tables.length; at += 1)
  tables[at] = (tables[at - 256]! >>> 8) ^ tables[tables[at - 256]! & 0xff]!;

let isAddonLoaded: boolean | undefined;

/** The package loads the addon at its first use. A database in memory needs no other addon, and goes on with the loop where none can be loaded. */
function hasAddon(): boolean {
  try {
    isAddonLoaded ??= typeof nativeCrc32c === 'function';
  } catch {
    isAddonLoaded = false;
  }
  return isAddonLoaded;
}

/** The CRC32C of bytes, continued from the checksum of what came before them. */
export function crc32c(bytes: Uint8Array, before = 0): number {
  const { length } = bytes;
  if (length > maxLoopBytes && hasAddon()) return nativeCrc32c(bytes, before);
  let state = ~before;
  let at = 0;
  // Written out, because V8 does not inline that many calls.
  const table = tables;
  for (; at + 8 <= length; at += 8) {
    state =
      table[0x700 | ((bytes[at]! ^ state) & 0xff)]! ^
      table[0x600 | ((bytes[at + 1]! ^ (state >>> 8)) & 0xff)]! ^
      table[0x500 | ((bytes[at + 2]! ^ (state >>> 16)) & 0xff)]! ^
      table[0x400 | (bytes[at + 3]! ^ (state >>> 24))]! ^
      table[0x300 | bytes[at + 4]!]! ^
      table[0x200 | bytes[at + 5]!]! ^
      table[0x100 | bytes[at + 6]!]! ^
      table[bytes[at + 7]!]!;
  }
  for (; at < length; at += 1) state = table[(bytes[at]! ^ state) & 0xff]! ^ (state >>> 8);
  return ~state >>> 0;
}
