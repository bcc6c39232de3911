// Many fields in JSON. Null, strings, booleans and finite numbers stand for themselves, so that a column of them costs hardly more than `JSON.parse`.
import { types } from 'node:util';
import type { RecordRule } from '../record-rules.ts';
import { RowWorkError } from '../row-work-error.ts';
import { keptTemporalNameOf } from '../temporal-classes.ts';
import { type Field, fieldAsJson, fieldRule } from '../values/field.ts';
import { isComparable } from '../values/kind.ts';

/** Null for what has no kind. There is one zero. @throws {RowWorkError} for a Duration, which a program would expect to sort. */
export function fieldOf(found: unknown): Field {
  if (found === 0) return 0;
  if (isComparable(found)) return found;
  if (keptTemporalNameOf(found) !== 'Duration') return null;
  throw new RowWorkError(
    'a field of orderBy, groupBy, min or max is a Temporal.Duration, which has no order; store a number, such as milliseconds',
  );
}

/** A field as a column holds it. */
export function cellOf(field: Field): unknown {
  return isPlain(field) ? field : fieldAsJson(field);
}

/** The inverse of `cellOf`. */
export const cellRule: RecordRule<Field> = (json) => (isPlain(json) ? json : fieldRule(json));

/** The bytes of a string or of bytes. Other fields are small, and count as none. */
export function sizeOfField(field: Field): number {
  if (typeof field === 'string') return Buffer.byteLength(field);
  return typeof field === 'object' && types.isUint8Array(field) ? field.length : 0;
}

function isPlain(json: unknown): json is string | number | boolean | null {
  return typeof json === 'string' || Number.isFinite(json) || json === null || typeof json === 'boolean';
}
