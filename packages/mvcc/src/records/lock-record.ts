import { assert } from '@flotilla/runtime';
import { readTimestamp, writeTimestamp } from '@flotilla/txn-format';

/** The write that a lock will become; a pessimistic lock only keeps other writers away. */
export type LockKind = 'put' | 'delete' | 'lock' | 'pessimistic';

/** A transaction's lock on a key. */
export interface Lock {
  readonly kind: LockKind;
  /** The transaction's start timestamp, which names it. */
  readonly start: bigint;
  readonly primary: Uint8Array;
  /** The transaction's time to live without a heartbeat, in milliseconds from its start. */
  readonly ttl: number;
  readonly forUpdate: bigint;
  /** The earliest commit; 0 for any. */
  readonly min: bigint;
  /**
   * Set for async commit, where the transaction is committed once all its keys are locked. On the primary, lists the
   * other keys.
   */
  readonly secondaries: readonly Uint8Array[] | undefined;
  /** The value of a put, when it is short enough to live here. */
  readonly value: Uint8Array | undefined;
}

const kinds: readonly LockKind[] = ['put', 'delete', 'lock', 'pessimistic'];
const hasValueFlag = 1;
const isAsyncFlag = 2;
const headerBytes = 2 + 4 * 8;

/**
 * The bytes of a lock: kind, flags, start, ttl, forUpdate, min (8 bytes each, big-endian), then primary, value if any, and
 * secondaries if any, each with its length in 4 bytes before it.
 */
export function encodeLock(lock: Lock): Uint8Array {
  const { kind, primary, secondaries, value } = lock;
  const parts = [primary, ...(value === undefined ? [] : [value]), ...(secondaries ?? [])];
  let length = headerBytes;
  for (const part of parts) length += 4 + part.length;
  const bytes = Buffer.allocUnsafe(length);
  bytes[0] = kinds.indexOf(kind);
  bytes[1] = (value === undefined ? 0 : hasValueFlag) | (secondaries === undefined ? 0 : isAsyncFlag);
  writeTimestamp(bytes, 2, lock.start);
  writeTimestamp(bytes, 10, BigInt(lock.ttl));
  writeTimestamp(bytes, 18, lock.forUpdate);
  writeTimestamp(bytes, 26, lock.min);
  let at = headerBytes;
  for (const part of parts) {
    bytes.writeUInt32BE(part.length, at);
    bytes.set(part, at + 4);
    at += 4 + part.length;
  }
  return bytes;
}

/** The inverse of `encodeLock`. */
export function decodeLock(record: Uint8Array): Lock {
  const bytes = Buffer.isBuffer(record) ? record : Buffer.from(record.buffer, record.byteOffset, record.length);
  const kind = kinds[bytes[0] ?? kinds.length];
  assert(kind !== undefined && bytes.length >= headerBytes, 'a lock record can be read');
  const flags = bytes[1] as number;
  let at = headerBytes;
  const next = (): Uint8Array => {
    const from = at + 4;
    at = from + bytes.readUInt32BE(at);
    return bytes.subarray(from, at);
  };
  const primary = next();
  const value = (flags & hasValueFlag) === 0 ? undefined : next();
  let secondaries: Uint8Array[] | undefined;
  if ((flags & isAsyncFlag) !== 0) {
    secondaries = [];
    while (at < bytes.length) secondaries.push(next());
  }
  return {
    kind,
    start: readTimestamp(bytes, 2),
    ttl: Number(readTimestamp(bytes, 10)),
    forUpdate: readTimestamp(bytes, 18),
    min: readTimestamp(bytes, 26),
    primary,
    secondaries,
    value,
  };
}
