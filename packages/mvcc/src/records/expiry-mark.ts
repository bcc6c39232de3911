// An entry that expires has a mark in the lock family, just behind the key of its lock. That family is otherwise almost empty, so
// that a new leader finds the expiring entries of its region without reading any others. A mark may outlast its expiry: the entry decides.
import { transactionalKeyLength } from '@flotilla/region';

/** The key of an entry's mark. */
export function markKeyOf(clusterKey: Uint8Array): Uint8Array {
  return Buffer.concat([clusterKey, markSuffix]);
}

/** Whether a record of the lock family is a mark. */
export function isMarkKey(key: Uint8Array): boolean {
  return key.length === transactionalKeyLength(key) + markSuffix.length && key.at(-1) === markSuffix[0];
}

/** The bytes of a mark: Unix time in milliseconds, as a big-endian double. */
export function encodeMark(expiresAtMs: number): Uint8Array {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeDoubleBE(expiresAtMs);
  return bytes;
}

/** The inverse of `encodeMark`. */
export function decodeMark(bytes: Uint8Array): number {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length).getFloat64(0);
}

const markSuffix = Uint8Array.of(1);
