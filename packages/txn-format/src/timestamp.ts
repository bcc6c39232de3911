import { msBetween } from '@flotilla/protocol';

/** The largest timestamp: for a reader the latest state, for an age later than everything. */
export const maxTimestamp: bigint = 2n ** 64n - 1n;

/** Stands in a request for a timestamp that the region's leader is to fetch from the scheduler, once the request has arrived. */
export const leaderTimestamp: bigint = maxTimestamp - 1n;

/** The later of two timestamps. */
export function laterOf(left: bigint, right: bigint): bigint {
  return left > right ? left : right;
}

/** The earlier of two timestamps. */
export function earlierOf(left: bigint, right: bigint): bigint {
  return left < right ? left : right;
}

/** Whether a transaction began less than a second before another. The locks of an even older one are not expected to go soon. */
export function isShortlyBefore(start: bigint, other: bigint): boolean {
  return start < other && msBetween(start, other) < 1_000;
}

/** Timestamps pass through these eight bytes: a DataView converts them without the arithmetic on bigints that a Buffer's methods do. */
const scratch = new DataView(new ArrayBuffer(8));

/** Writes a timestamp as eight bytes, big-endian. */
export function writeTimestamp(bytes: Uint8Array, at: number, timestamp: bigint): void {
  scratch.setBigUint64(0, timestamp);
  for (let index = 0; index < 8; index += 1) bytes[at + index] = scratch.getUint8(index);
}

/** The inverse of `writeTimestamp`. */
export function readTimestamp(bytes: Uint8Array, at: number): bigint {
  for (let index = 0; index < 8; index += 1) scratch.setUint8(index, bytes[at + index] as number);
  return scratch.getBigUint64(0);
}

/** How a store's `abort` begins when a timestamp lies before the safe point. Clients of every release recognise the error by this text. */
export const snapshotTooOld = 'the snapshot is too old';
