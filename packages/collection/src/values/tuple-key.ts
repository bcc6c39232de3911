import { types } from 'node:util';
import { toBytes } from '@flotilla/txn-client';
import { fitsTuple, tupleBehind, tuplePartsFrom } from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';

/** A key of several parts. */
export type TupleKey = readonly (string | number | bigint | boolean | Uint8Array)[];

const noBytes = new Uint8Array(0);

/** @throws {TransactionError} with code `invalidArgument` that names the part. */
export function encodeTuple(field: string, tuple: unknown): Uint8Array {
  return encodeTupleBehind(noBytes, field, tuple);
}

/** As `encodeTuple`, in one piece with a prefix. */
export function encodeTupleBehind(prefix: Uint8Array, field: string, tuple: unknown): Uint8Array {
  if (!Array.isArray(tuple))
    throw invalid(`${field}: the collection's keys are tuples, so an array is expected; got ${shown(tuple)}`);
  for (let at = 0; at < tuple.length; at += 1) {
    const part: unknown = tuple[at];
    if (typeof part !== 'number' || Number.isNaN(part)) checkPart(`${field}[${at}]`, part);
  }
  return tupleBehind(prefix, tuple);
}

/** The inverse of `encodeTuple`. @throws {TransactionError} with code `invalidArgument` for other bytes. */
export function decodeTuple(key: Uint8Array): TupleKey {
  return decodeTupleFrom(key, 0);
}

/** The inverse of `encodeTupleBehind`, for a prefix of `from` bytes. */
export function decodeTupleFrom(key: Uint8Array, from: number): TupleKey {
  const parts = tuplePartsFrom(key, from);
  if (parts !== undefined) return parts;
  throw invalid('the stored key is no tuple; open the collection with the keys that it was written with');
}

/** Checks a part that is no valid number. */
function checkPart(field: string, part: unknown): void {
  if (typeof part === 'string') {
    // This refuses half of a surrogate pair.
    toBytes(field, part);
    return;
  }
  if (typeof part === 'bigint') {
    if (fitsTuple(part)) return;
    throw invalid(`${field}: a bigint may have up to 255 bytes`);
  }
  if (typeof part === 'boolean' || types.isUint8Array(part)) return;
  throw invalid(
    `${field}: must be a string, a number other than NaN, a bigint, a boolean or bytes; got ${shown(part)}`,
  );
}
