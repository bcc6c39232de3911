// From the option `where` to a condition as data.

import { types } from 'node:util';
import { isPlainObject } from '@flotilla/runtime';
import { withinRowLimits } from '@flotilla/txn-client';
import {
  asWrittenInJson,
  type Condition,
  ConditionBudget,
  decodeCondition,
  encodeCondition,
  type Field,
  isComparable,
  isFieldPath,
  keptTemporalNameOf,
  matcherOf,
  type StoredPair,
  timeOfLimit,
  valueMatcherOf,
} from '@flotilla/txn-format';
import { invalid, shown } from '../call-options.ts';
import type { CollectionShape } from '../entries/collection-shape.ts';
import { checkPathLength } from '../path-length.ts';
import { isOperator, type Operator } from './operators.ts';

/** What a condition needs to know of its collection. */
export type ValueShape = Pick<CollectionShape<unknown, unknown>, 'decode' | 'hasJsonValues' | 'hasOwnCodec'>;

/** The entries that a call's `where` selects. */
export interface Selector {
  /** The condition, if stores can check it. They cannot read the values of a program's own codec. */
  readonly condition: Condition | undefined;
  matches(pair: StoredPair): boolean;
}

/** The name of the option. */
export const whereOption = { where: true } as const;

/** `undefined` for a range without `where`, or with `{}`. @throws {TransactionError} with code `invalidArgument`. */
export function selectorOf(shape: ValueShape, range: object): Selector | undefined {
  const condition = conditionIn(shape, range);
  if (condition === undefined) return undefined;
  if (!shape.hasOwnCodec) {
    const matches = matcherOf(condition);
    return { condition, matches: ({ value }) => withinRowLimits(() => matches(value)) };
  }
  const matches = valueMatcherOf(condition);
  return {
    condition: undefined,
    matches: ({ key, value }) => withinRowLimits(() => matches(shape.decode(key, value))),
  };
}

/** As `selectorOf`, for the condition itself. It shares nothing with the caller's objects. */
export function conditionIn(shape: ValueShape, range: object): Condition | undefined {
  if (!('where' in range)) return undefined;
  return withinRowLimits(() => {
    const condition = new WhereReader(shape).whole(range.where, 0);
    if (isEmpty(condition)) return undefined;
    return decodeCondition(encodeCondition(condition));
  });
}

/** Whether a condition holds for every entry by an empty part, as `allOf({})` and `anyOf({}, { a: 1 })` do. */
function isEmpty(condition: Condition): boolean {
  return condition.op === 'all' ? condition.of.every(isEmpty) : condition.op === 'any' && condition.of.some(isEmpty);
}

/** Reads one `where`. An object of paths counts only outside a field or inside `has`, so that an object from a request cannot stand in for a value. */
class WhereReader {
  readonly #shape: ValueShape;
  readonly #budget = new ConditionBudget();

  constructor(shape: ValueShape) {
    this.#shape = shape;
  }

  whole(given: unknown, depth: number): Condition {
    if (isOperator(given)) return this.#operator(given, '', 'where', depth, (one) => this.whole(one, depth + 1));
    if (!isPlainObject(given))
      throw invalid(`where: expected an object of paths and values, or an operator; got ${shown(given)}`);
    return this.#paths(given, 'where', depth);
  }

  #paths(given: Readonly<Record<string, unknown>>, place: string, depth: number): Condition {
    this.#budget.take(depth);
    const of = Object.keys(given).map((path) => {
      checkPathLength(place, path);
      if (path === '' || !isFieldPath(path))
        throw invalid(`${place}: expected a path such as 'status' or 'profile.joined', got ${shown(path)}`);
      return this.#test(given[path], path, `${place}: ${shown(path)}`, depth + 1);
    });
    return of.length === 1 ? (of[0] as Condition) : { op: 'all', of };
  }

  /** An object of paths matches only elements that are objects, so that one from a request selects nothing among strings. */
  #element(given: unknown, place: string, depth: number): Condition {
    if (isOperator(given))
      return this.#operator(given, '', place, depth, (one) => this.#element(one, place, depth + 1));
    if (!isPlainObject(given)) return this.#test(given, '', place, depth);
    if (Object.keys(given).length === 0) throw invalid(`${place}: an object needs at least one path`);
    this.#budget.take(depth);
    return { op: 'record', path: '', of: this.#paths(given, place, depth + 1) };
  }

  /** `place` begins the message of an error. */
  #test(given: unknown, path: string, place: string, depth: number): Condition {
    if (isOperator(given))
      return this.#operator(given, path, place, depth, (one) => this.#test(one, path, place, depth + 1));
    this.#budget.take(depth);
    return { op: 'oneOf', path, fields: [this.#field(given, place)] };
  }

  #operator(
    { operands, operator: op }: Operator<unknown, unknown>,
    path: string,
    place: string,
    depth: number,
    inner: (operand: unknown) => Condition,
  ): Condition {
    this.#budget.take(depth);
    if (op === 'anyOf' || op === 'allOf') return { op: op === 'anyOf' ? 'any' : 'all', of: operands.map(inner) };
    const [operand] = operands;
    const refusal = (wanted: string) =>
      invalid(`${place}: ${op} takes ${wanted}, got ${operands.length === 1 ? shown(operand) : shown(operands)}`);
    if (operands.length !== 1) throw refusal(op === 'oneOf' ? 'one array of values' : 'one argument');
    switch (op) {
      case 'not':
        return { op, of: inner(operand) };
      case 'has':
        return { op, path, of: this.#element(operand, `${place}: has`, depth + 1) };
      case 'oneOf':
        if (!Array.isArray(operand) && !types.isSet(operand)) throw refusal('one array of values');
        return { op, path, fields: Array.from(operand, (one) => this.#field(one, `${place}: oneOf`)) };
      case 'startsWith':
        if (typeof operand !== 'string') throw refusal('a string');
        this.#budget.takeField(operand);
        return { op, path, field: operand };
      default: {
        const field = this.#field(operand, `${place}: ${op}`);
        if (field === null) throw refusal('a value that is not null');
        return { op, path, field };
      }
    }
  }

  #field(given: unknown, place: string): Field {
    if (given !== null && !isComparable(given)) {
      const wanted = 'null, a string, a number, a bigint, a boolean, bytes, a Date or a Temporal time';
      throw invalid(`${place}: expected ${wanted}; got ${shown(given)}${hintFor(given)}`);
    }
    this.#budget.takeField(given);
    if (given === null || !this.#shape.hasJsonValues) return given;
    if (typeof given === 'number') return asWrittenInJson(given);
    if (typeof given !== 'object' || timeOfLimit(given) !== undefined) return given;
    const kind = types.isUint8Array(given) ? 'bytes' : 'a PlainTime';
    throw invalid(
      `${place}: the values are JSON, so no field is ${kind}; give a number or a string, as the field is stored`,
    );
  }
}

function hintFor(given: unknown): string {
  if (Array.isArray(given)) return '. oneOf takes a list of values';
  if (keptTemporalNameOf(given) === 'Duration')
    return '. A Duration has no order; store and compare a number, such as milliseconds';
  return isPlainObject(given)
    ? ". Operators are functions, such as gte(1), and a nested field has a path, such as 'a.b'"
    : '';
}
