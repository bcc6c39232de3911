// A condition on the value of an entry, as data. It travels as the JSON of these objects, with fields as `values/field.ts` writes them.
import { types } from 'node:util';
import { also, list, valid } from '../record-rules.ts';
import { RowWorkError } from '../row-work-error.ts';
import { type Field, fieldAsJson, fieldRule } from '../values/field.ts';
import type { Comparable } from '../values/kind.ts';
import { decodedJson, encodedJson, pathRule, rowWorkLimits } from './row-work.ts';

/** An empty path stands for the value itself. Inside `has`, paths begin at an element. `record` holds for an object that meets `of`. */
export type Condition =
  | { readonly op: 'all' | 'any'; readonly of: readonly Condition[] }
  | { readonly op: 'not'; readonly of: Condition }
  | { readonly op: 'has' | 'record'; readonly path: string; readonly of: Condition }
  | { readonly op: 'oneOf'; readonly path: string; readonly fields: readonly Field[] }
  | { readonly op: 'gt' | 'gte' | 'lt' | 'lte'; readonly path: string; readonly field: Comparable }
  | { readonly op: 'startsWith'; readonly path: string; readonly field: string };

const fieldsRule = list(Number.POSITIVE_INFINITY, fieldRule);
const partRule = also(fieldRule, (field) => field !== null);
const stringRule = also(fieldRule, (field) => typeof field === 'string');
const arrayRule = valid(Array.isArray);

/** The least bytes that a field takes beside its text, as in `["null",""]`. */
const bytesPerField = 11;

/** Counts the operators and fields of one condition while it is walked, so that a walk ends as soon as it breaks a limit. */
export class ConditionBudget {
  #operators = 0;
  #bytes = 0;

  /** Takes an operator that lies inside `depth` others. @throws {RowWorkError} */
  take(depth: number): void {
    this.#operators += 1;
    if (depth >= rowWorkLimits.depth)
      throw new RowWorkError(`where: is nested more than ${rowWorkLimits.depth} levels deep`);
    if (this.#operators > rowWorkLimits.operators)
      throw new RowWorkError(`where: has more than ${rowWorkLimits.operators} operators; oneOf takes many values`);
  }

  /** Takes a field that an operator compares with. Only the encoded condition tells the exact size. @throws {RowWorkError} */
  takeField(field: Field): void {
    this.#bytes += bytesPerField + (typeof field === 'string' || types.isUint8Array(field) ? field.length : 0);
    if (this.#bytes > rowWorkLimits.conditionBytes)
      throw new RowWorkError(`where: at least ${this.#bytes} bytes, the limit is ${rowWorkLimits.conditionBytes}`);
  }
}

/** @throws {RowWorkError} for a condition that breaks a limit. */
export function encodeCondition(condition: Condition): Uint8Array {
  const budget = new ConditionBudget();
  const jsonOf = (one: Condition, depth: number): unknown => {
    budget.take(depth);
    switch (one.op) {
      case 'all':
      case 'any':
        return { ...one, of: one.of.map((inner) => jsonOf(inner, depth + 1)) };
      case 'not':
      case 'has':
      case 'record':
        return { ...one, of: jsonOf(one.of, depth + 1) };
      case 'oneOf':
        return { ...one, fields: one.fields.map(fieldAsJson) };
      default:
        return { ...one, field: fieldAsJson(one.field) };
    }
  };
  return encodedJson('where', jsonOf(condition, 0), rowWorkLimits.conditionBytes);
}

/** @throws {RowWorkError} for bytes that `encodeCondition` cannot have given. */
export function decodeCondition(bytes: Uint8Array): Condition {
  const budget = new ConditionBudget();
  const conditionIn = (json: unknown, depth: number): Condition => {
    budget.take(depth);
    const { field, fields, of, op, path } = json as Readonly<Record<string, unknown>>;
    switch (op) {
      case 'all':
      case 'any':
        return { op, of: arrayRule(of).map((inner) => conditionIn(inner, depth + 1)) };
      case 'not':
        return { op, of: conditionIn(of, depth + 1) };
      case 'has':
      case 'record':
        return { op, path: pathRule(path), of: conditionIn(of, depth + 1) };
      case 'oneOf':
        return { op, path: pathRule(path), fields: fieldsRule(fields) };
      case 'gt':
      case 'gte':
      case 'lt':
      case 'lte':
        return { op, path: pathRule(path), field: partRule(field) as Comparable };
      case 'startsWith':
        return { op, path: pathRule(path), field: stringRule(field) as string };
      default:
        throw new Error('unknown operator');
    }
  };
  return decodedJson('where', bytes, rowWorkLimits.conditionBytes, (json) => conditionIn(json, 0));
}
