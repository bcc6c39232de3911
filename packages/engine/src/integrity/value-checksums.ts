// In a database with checksums each value ends with a CRC32C of its key and itself (u32, little-endian). LevelDB reads tables through
// a memory map, so a table that was verified a moment ago may be damaged now. This checksum is compared at every read.
import { crc32c } from '@flotilla/runtime';
import { rangeOfKey } from '../key-layout.ts';
import type { Damage } from './damage.ts';

const checksumBytes = 4;
/** LevelDB copies a value when it is added to a batch, so that one piece of memory serves for all that fit. */
const scratch = Buffer.allocUnsafeSlow(64 * 1024);
/** Reading `buffer` is a call into V8's runtime. */
const scratchMemory = scratch.buffer;
/** The views of its first bytes, by their length. Making a view costs as much as the checksum of a short value. */
const shortViews = new Array<Uint8Array | undefined>(512);
const scratchWords = new DataView(scratchMemory);
/** The CRC32C of any bytes that end with their own. */
const residue = 0x4867_4bc7;
/** Copying a longer pair costs more than a call of its own. */
const maxGatheredBytes = 4096;

/** The value as it is stored. The bytes are valid until the next call. */
export function withChecksum(key: Uint8Array, value: Uint8Array): Uint8Array {
  const length = value.length + checksumBytes;
  const checksum = crc32c(value, crc32c(key));
  const stored = length <= scratch.length ? scratchOf(length) : Buffer.allocUnsafe(length);
  stored.set(value);
  for (let at = 0; at < checksumBytes; at += 1) stored[value.length + at] = checksum >>> (8 * at);
  return stored;
}

function scratchOf(length: number): Uint8Array {
  if (length >= shortViews.length) return new Uint8Array(scratchMemory, 0, length);
  shortViews[length] ??= new Uint8Array(scratchMemory, 0, length);
  return shortViews[length];
}

/** The value of stored bytes, as a view; `undefined` if they do not match their checksum. */
export function withoutChecksum(key: Uint8Array, stored: Uint8Array): Uint8Array | undefined {
  const length = stored.length - checksumBytes;
  if (length < 0) return undefined;
  const value = stored.subarray(0, length);
  let checksum = 0;
  for (let at = stored.length - 1; at >= length; at -= 1) checksum = (checksum << 8) | (stored[at] as number);
  return checksum >>> 0 === crc32c(value, crc32c(key)) ? value : undefined;
}

/**
 * Verifies a page of stored pairs, with one call into the addon for many, and cuts the checksums off their values. Returns the first key
 * whose value does not match; the page is of no use then.
 *
 * Bytes that end with their own checksum always leave the CRC in the same state. The first four bytes of each key are changed so that they
 * undo that state. The pairs in a row then have the checksum of one whole pair, and a wrong pair spoils it as surely as its own.
 */
export function removeChecksums(pairs: readonly [Uint8Array, Uint8Array][]): Uint8Array | undefined {
  let length = 0;
  let isWhole = true;
  const verifyGathered = (): void => {
    isWhole &&= crc32c(new Uint8Array(scratchMemory, 0, length), residue) === residue;
    length = 0;
  };
  for (const { 0: key, 1: stored } of pairs) {
    const bytes = key.length + stored.length;
    if (bytes > maxGatheredBytes || stored.length < checksumBytes) {
      isWhole &&= withoutChecksum(key, stored) !== undefined;
      continue;
    }
    if (length + bytes > scratch.length) verifyGathered();
    scratch.set(key, length);
    scratch.set(stored, length + key.length);
    scratchWords.setInt32(length, scratchWords.getInt32(length, true) ^ residue, true);
    length += bytes;
  }
  verifyGathered();
  if (!isWhole) return pairs.find(([key, stored]) => withoutChecksum(key, stored) === undefined)?.[0];
  for (const pair of pairs) pair[1] = pair[1].subarray(0, pair[1].length - checksumBytes);
  return undefined;
}

/** The damage of a value that does not match its checksum although no table is to blame. */
export function damagedValue(directory: string, key: Uint8Array): Damage {
  return { file: directory, reason: 'a value does not match its checksum', range: rangeOfKey(Buffer.from(key)) };
}
