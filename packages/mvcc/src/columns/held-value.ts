// What a column's dictionary holds of a decoded value. V8's layout of an object depends on its keys and on the objects before it, so no object
// of named fields is held. Strings, numbers, Dates, bytes and dense arrays take what their lengths say.
import { types } from 'node:util';
import { isRecord } from '@flotilla/txn-format';

/** Stands for every object of named fields. A comparison, a sum or an order treats them all alike. */
const anyRecord = Object.freeze({});

const arrayBytes = 48;
const referenceBytes = 8;
const numberBytes = 16;

/** The bytes that `heldValueOf(value)` takes in V8. More than `room` if it is larger, or of a type that columns do not hold. */
export function bytesOfHeld(value: unknown, room: number): number {
  if (typeof value === 'string') return 24 + (Buffer.byteLength(value) === value.length ? 1 : 2) * value.length;
  if (typeof value === 'number') return numberBytes;
  if (typeof value === 'bigint') return 24 + value.toString(16).length;
  if (typeof value === 'symbol' || room < 0) return Number.POSITIVE_INFINITY;
  if (typeof value !== 'object' || value === null) return 0;
  if (Array.isArray(value)) {
    let bytes = arrayBytes + referenceBytes * value.length;
    for (let at = 0; at < value.length && bytes <= room; at += 1) bytes += bytesOfHeld(value[at], room - bytes);
    return bytes;
  }
  if (isRecord(value)) return 0;
  if (types.isDate(value)) return 112;
  return types.isUint8Array(value) ? 256 + value.length : Number.POSITIVE_INFINITY;
}

/** A value that shares no memory with its entry. Objects of named fields lose their fields. */
export function heldValueOf(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(heldValueOf);
  if (isRecord(value)) return anyRecord;
  if (!types.isUint8Array(value)) return value;
  const bytes = new Uint8Array(new ArrayBuffer(value.length));
  bytes.set(value);
  return bytes;
}

/** About the number of fields in a held array of this size. */
export function fieldsInArrayOf(bytes: number): number {
  return (bytes - arrayBytes) / (referenceBytes + numberBytes);
}
