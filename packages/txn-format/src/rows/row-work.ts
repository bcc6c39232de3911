// What conditions and totals share on their way between a client and a store: JSON, in which a field is a pair of its type and its text.
import { types } from 'node:util';
import { also, type RecordRule, text } from '../record-rules.ts';
import { type Comparable, isComparable, type TemporalName, temporalNameOf, temporalNames } from '../values/kind.ts';
import { isFieldPath, maxPathLength } from '../values/path.ts';

/** What a condition compares with, and what a group or an extreme is. */
export type Field = Comparable | null;

/** A condition or totals are malformed, or break a limit. The message is for the caller, and a repetition would not help. */
export class RowWorkError extends Error {
  override readonly name = 'RowWorkError';
}

/** The limits of conditions and totals. */
export const rowWorkLimits = {
  conditionBytes: 256 * 1024,
  /** The operators of a condition. The values of one `oneOf` count as one. */
  operators: 256,
  depth: 16,
  /** The paths in each of `sum`, `min`, `max` and `orderBy`, and the parts of `groupBy`. */
  paths: 8,
  groups: 10_000,
  totalsBytes: 4 * 1024 * 1024,
  /** The groups among which an `aggregate` with a limit chooses. */
  limitedGroups: 2_000_000,
  /** The entries up to the end of a page with `orderBy`. */
  sortedRows: 1_000_000,
  /** The strings and bytes of such groups, or the keys and sort fields of such entries. */
  sortedBytes: 256 * 1024 * 1024,
} as const;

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

/** A path in JSON. */
export const pathRule: RecordRule<string> = also(text(maxPathLength), isFieldPath);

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

/** @throws {RowWorkError} for more than `maxBytes`. `what` begins its message. */
export function encodedJson(what: string, json: unknown, maxBytes: number): Uint8Array {
  return withinSize(what, Buffer.from(JSON.stringify(json)), maxBytes);
}

/** @throws {RowWorkError} for more than `maxBytes`, and for what breaks the rule. */
export function decodedJson<Value>(what: string, bytes: Uint8Array, maxBytes: number, rule: RecordRule<Value>): Value {
  withinSize(what, bytes, maxBytes);
  try {
    return rule(JSON.parse(Buffer.from(bytes).toString()));
  } catch (cause) {
    throw cause instanceof RowWorkError ? cause : new RowWorkError(`${what}: malformed`, { cause });
  }
}

function withinSize(what: string, bytes: Uint8Array, maxBytes: number): Uint8Array {
  if (bytes.length <= maxBytes) return bytes;
  throw new RowWorkError(`${what}: ${bytes.length} bytes, the limit is ${maxBytes}`);
}
