// Whether a value meets a condition. Clients and stores decide that with the same function, from the fields that indexes see.
import { contentStartOf } from '../entry-value.ts';
import { equalityOf } from '../indexes/field-condition.ts';
import {
  beginningText,
  compareFields,
  decodedContent,
  elementsAt,
  fieldText,
  isIndexPart,
  valueAt,
} from '../indexes/index-field.ts';
import { plainField } from '../indexes/index-kind.ts';
import type { Condition } from './condition.ts';
import { namesOf } from './row-work.ts';

type Test = (value: unknown) => boolean;

const orders = {
  gt: (order: number) => order > 0,
  gte: (order: number) => order >= 0,
  lt: (order: number) => order < 0,
  lte: (order: number) => order <= 0,
} as const;

/** Makes the test of a stored value. Whether the entry has expired is for the caller to decide. */
export function matcherOf(condition: Condition): (stored: Uint8Array) => boolean {
  const matches = valueMatcherOf(condition);
  return (stored) => matches(decodedContent(stored, contentStartOf(stored)));
}

/** Makes the test of a decoded value. One that could not be decoded is `undefined`, and meets no condition, as it is in no index. */
export function valueMatcherOf(condition: Condition): (value: unknown) => boolean {
  const test = testOf(condition);
  return (value) => value !== undefined && test(value);
}

function testOf(condition: Condition): Test {
  switch (condition.op) {
    case 'all': {
      const tests = condition.of.map(testOf);
      return (value) => tests.every((test) => test(value));
    }
    case 'any': {
      const tests = condition.of.map(testOf);
      return (value) => tests.some((test) => test(value));
    }
    case 'not': {
      const test = testOf(condition.of);
      return (value) => !test(value);
    }
    case 'has': {
      const names = namesOf(condition.path);
      const test = valueMatcherOf(condition.of);
      return (value) => elementsAt(value, names).some(test);
    }
    case 'oneOf':
      return at(condition.path, equalityOf(condition.fields));
    case 'startsWith': {
      const beginning = beginningText(condition.field, plainField);
      return at(
        condition.path,
        (found) => typeof found === 'string' && fieldText(found, plainField).startsWith(beginning),
      );
    }
    default: {
      const { field, op, path } = condition;
      const holds = orders[op];
      return at(path, (found) => isIndexPart(found) && holds(compareFields(found, field)));
    }
  }
}

function at(path: string, test: Test): Test {
  const names = namesOf(path);
  return (value) => test(valueAt(value, names));
}
