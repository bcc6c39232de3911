import { toBytes } from '@flotilla/txn-client';
import { fitsTuple, type TuplePart, tuplePartsOf, tuplePartText } from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';

/** A key of several parts. */
export type TupleKey = readonly (string | number | bigint | boolean | Uint8Array)[];

/** @throws {TransactionError} with code `invalidArgument` that names the part. */
export function encodeTuple(field: string, tuple: unknown): Uint8Array {
  if (!Array.isArray(tuple))
    throw invalid(`${field}: the collection's keys are tuples, so an array is expected; got ${shown(tuple)}`);
  let text = '';
  for (let at = 0; at < tuple.length; at += 1) {
    const part: unknown = tuple[at];
    text += tuplePartText(
      typeof part === 'number' && !Number.isNaN(part) ? part : checkedPart(`${field}[${at}]`, part),
    );
  }
  return Buffer.from(text, 'latin1');
}

/** The inverse of `encodeTuple`. @throws {TransactionError} with code `invalidArgument` for other bytes. */
export function decodeTuple(key: Uint8Array): TupleKey {
  const parts = tuplePartsOf(key);
  if (parts !== undefined) return parts;
  throw invalid('the stored key is no tuple; open the collection with the keys that it was written with');
}

/** Checks a part that is no valid number. */
function checkedPart(field: string, part: unknown): TuplePart {
  if (typeof part === 'string') {
    // This refuses half of a surrogate pair.
    toBytes(field, part);
    return part;
  }
  if (typeof part === 'bigint') {
    if (fitsTuple(part)) return part;
    throw invalid(`${field}: a bigint may have up to 255 bytes`);
  }
  if (typeof part === 'boolean' || part instanceof Uint8Array) return part;
  throw invalid(
    `${field}: must be a string, a number other than NaN, a bigint, a boolean or bytes; got ${shown(part)}`,
  );
}
