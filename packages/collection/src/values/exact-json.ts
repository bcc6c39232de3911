import { encodeExactly, type ValueFormat } from './value-flaw.ts';

const json: ValueFormat = {
  name: 'JSON',
  advice: " (with values: 'structured', a collection also keeps Date, Map, Set, bigints and bytes)",
  flawOfPrimitive(value, isProperty) {
    if (typeof value === 'string' || typeof value === 'boolean') return undefined;
    if (typeof value === 'number') return Number.isFinite(value) ? undefined : String(value);
    if (value === undefined) return isProperty ? undefined : 'undefined';
    return `a ${typeof value}`;
  },
  partsOf: () => undefined,
};

/**
 * The JSON of a value that comes back from `JSON.parse` as it is, apart from properties that are `undefined`, which are left out.
 *
 * @throws {TransactionError} with code `invalidArgument` and the path of the first part that JSON would change or drop.
 */
export function exactJson(value: unknown): string {
  return encodeExactly(value, json, JSON.stringify);
}
