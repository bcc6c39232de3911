// What conditions and totals share on their way between a client and a store: JSON, in which a field is a pair of its type and its text.
import { conditionOf, fieldOfCondition, isCondition } from '../indexes/field-condition.ts';
import { catalogLimits } from '../indexes/index-catalog.ts';
import type { FieldPath, RowField } from '../indexes/index-field.ts';
import type { FieldCondition } from '../indexes/index-kind.ts';
import { also, oneOf, type RecordRule, text } from '../record-rules.ts';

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
  /** The paths in each of `sum`, `min` and `max`, and the parts of `groupBy`. */
  paths: 8,
  groups: 10_000,
  totalsBytes: 4 * 1024 * 1024,
} as const;

const fieldType = oneOf<FieldCondition['type']>('null', 'string', 'number', 'bigint', 'boolean', 'bytes', 'date');
/** Above the digits of the largest bigint in an index. Parsing more would take long. */
const maxBigintLength = 640;

/** Whether a text is a path. The empty one stands for the value itself. */
export function isFieldPath(path: unknown): path is string {
  return typeof path === 'string' && path.length <= catalogLimits.pathLength && !namesOf(path).includes('');
}

/** The names on the way to a field. */
export function namesOf(path: string): FieldPath {
  return path === '' ? [] : path.split('.');
}

/** A path in JSON. */
export const pathRule: RecordRule<string> = also(text(catalogLimits.pathLength), isFieldPath);

/** A field as JSON can hold it. */
export function fieldAsJson(field: RowField): readonly [string, string] {
  const { text, type } = conditionOf('', field);
  return [type, text];
}

/** The inverse of `fieldAsJson`. */
export const fieldRule: RecordRule<RowField> = (json) => {
  const [type, given] = json as readonly unknown[];
  const longest = type === 'bigint' ? maxBigintLength : Number.POSITIVE_INFINITY;
  const condition = { path: '', type: fieldType(type), text: text(longest)(given) };
  if (isCondition(condition)) return fieldOfCondition(condition);
  throw new Error('no field');
};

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
