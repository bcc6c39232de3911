import { compareBytes } from '../byte-order.ts';
import { sharedLength } from './delete-piles.ts';

/** Bytes behind the common prefix of two keys by which the middle between them is found. */
const middleBytes = 8;
/** Each step halves the keys in question, so this many tell keys apart that differ within their first 128 bytes. */
const maxSteps = 1024;

/**
 * A key after `start` and up to `last` at which a slice has between half of `maxBytes` and all of it, or `last` if the rest is no larger.
 * The key is found by bisection and need not exist. Where no key gives such a slice, as behind one huge value, the slice is larger.
 */
export async function findSliceEnd(
  start: Uint8Array,
  last: Uint8Array,
  maxBytes: number,
  sizeBetween: (start: Uint8Array, end: Uint8Array) => Promise<number>,
): Promise<Uint8Array> {
  if ((await sizeBetween(start, last)) <= maxBytes) return last;
  let [low, high] = [start, last];
  for (let step = 0; step < maxSteps; step += 1) {
    const middle = middleOf(low, high);
    if (compareBytes(middle, low) <= 0 || compareBytes(middle, high) >= 0) break;
    const bytes = await sizeBetween(start, middle);
    if (bytes > maxBytes) high = middle;
    else if (bytes < maxBytes / 2) low = middle;
    else return middle;
  }
  return high;
}

/** The mean of two keys, read as fractions in base 256. */
function middleOf(low: Uint8Array, high: Uint8Array): Uint8Array {
  // Neighbours such as 01 ff ff and 02 00 00 have no common prefix, so the length of the lower key counts too.
  const length = Math.max(sharedLength(low, high) + middleBytes, low.length + 1);
  const numberOf = (key: Uint8Array) => BigInt(`0x${Buffer.concat([key], length).toString('hex')}`);
  const mean = (numberOf(low) + numberOf(high)) / 2n;
  const middle = Buffer.from(mean.toString(16).padStart(2 * length, '0'), 'hex');
  return middle.subarray(0, middle.findLastIndex((byte) => byte !== 0) + 1);
}
