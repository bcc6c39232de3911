// A field in JSON is a pair of its type and its text.
import { types } from 'node:util';
import { type RecordRule, text } from '../record-rules.ts';
import { type Comparable, isComparable, type TemporalName, temporalNameOf, temporalNames } from './kind.ts';

/** What a condition compares with, and what a group or an extreme is. */
export type Field = Comparable | null;

/** Above the digits of the largest bigint in an index. Parsing more would take long. */
const maxBigintLength = 640;

const fieldsByType = new Map<unknown, (text: string) => unknown>([
  ['null', () => null],
  ['string', String],
  ['number', Number],
  ['bigint', (digits) => BigInt(text(maxBigintLength)(digits))],
  ['boolean', (word) => word === 'true'],
  ['bytes', (base64) => Buffer.from(base64, 'base64')],
  ['date', (ms) => new Date(Number(ms))],
  ...temporalNames.map((name) => [name, (iso: string) => temporalOf(name, iso)] as const),
]);

/** A field as JSON can hold it. */
export function fieldAsJson(field: Field): readonly [string, string] {
  if (field === null) return ['null', 'null'];
  if (typeof field !== 'object') return [typeof field, String(field)];
  if (types.isDate(field)) return ['date', String(field.getTime())];
  if (types.isUint8Array(field)) return ['bytes', Buffer.from(field).toString('base64')];
  return [temporalNameOf(field), String(field)];
}

/** The inverse of `fieldAsJson`. */
export const fieldRule: RecordRule<Field> = (json) => {
  const [type, given] = json as readonly unknown[];
  const field = fieldsByType.get(type)?.(text(Number.POSITIVE_INFINITY)(given));
  if ((field === null || isComparable(field)) && fieldAsJson(field)[1] === given) return field;
  throw new Error('no field');
};

function temporalOf(name: TemporalName, iso: string): unknown {
  return Temporal[name].from(iso);
}
