import { isPlainObject } from '@flotilla/runtime';
import { isGivenRawJson } from '@flotilla/txn-format';
import { encodeExactly, instanceText, isPlainArray, type ValueFormat } from './value-flaw.ts';

const json: ValueFormat = {
  name: 'JSON',
  advice:
    " (with values: 'structured', a collection also keeps Date, Temporal's times and durations, Map, Set, bigints and bytes)",
  // `JSON.parse` reads any depth.
  maxDepth: Number.POSITIVE_INFINITY,
  flawOfPrimitive(value, isProperty) {
    if (typeof value === 'string' || typeof value === 'boolean') return undefined;
    if (typeof value === 'number') return Number.isFinite(value) ? undefined : String(value);
    if (value === undefined) return isProperty ? undefined : 'undefined';
    return `a ${typeof value}`;
  },
  flawOfObject(value) {
    if (isGivenRawJson(value)) return 'the result of JSON.rawJSON';
    if (!isPlainObject(value) && !isPlainArray(value)) return instanceText(value);
    return typeof (value as { toJSON?: unknown }).toJSON === 'function' ? 'an object with a method toJSON' : undefined;
  },
};

/**
 * The JSON of a value that comes back from `JSON.parse` as it is, apart from properties that are `undefined`, which are left out,
 * and from -0, which becomes 0.
 *
 * @throws {TransactionError} with code `invalidArgument` and the path of the first part that JSON would change or drop.
 */
export function exactJson(value: unknown): string {
  return encodeExactly(value, json, JSON.stringify);
}
