// Whether a value meets a condition. Clients and stores decide that with the same functions.
import { contentStartOf } from '../entry-value.ts';
import { comparisonWith, equalityWith } from '../values/comparison.ts';
import { comparedContent } from '../values/content.ts';
import { fieldAt, isRecord, namesOf } from '../values/path.ts';
import type { Condition } from './condition.ts';

type Test<Row = unknown> = (row: Row) => boolean;

/** A condition on what one path reaches. */
export type PathCondition = Extract<Condition, { readonly path: string }>;

/** Makes the function that gives what `fieldAt` finds at a path of a row. The row may be a value, or a position in columns. */
export type FieldReaders<Row> = (path: string) => (row: Row) => unknown;

/** The readers for rows that are decoded values. */
export const valueReaders: FieldReaders<unknown> = (path) => {
  const names = namesOf(path);
  return (value) => fieldAt(value, names);
};

/** Makes the test of a stored value. Whether the entry has expired is for the caller to decide. */
export function matcherOf(condition: Condition): Test<Uint8Array> {
  const matches = valueMatcherOf(condition);
  return (stored) => matches(comparedContent(stored, contentStartOf(stored)));
}

/** Makes the test of a decoded value. One that could not be decoded is `undefined`, and meets no condition, as it is in no index. */
export function valueMatcherOf(condition: Condition): Test {
  const test = rowTestOf(condition, valueReaders);
  return (value) => value !== undefined && test(value);
}

/** Makes the test of a row whose value could be decoded. */
export function rowTestOf<Row>(condition: Condition, readerOf: FieldReaders<Row>): Test<Row> {
  return combined(condition, (part) => {
    const read = readerOf(part.path);
    const test = fieldTestOf(part);
    return (row) => test(read(row));
  });
}

/** Makes the test of what `fieldAt` gives for the condition's path. Of several elements, one has to pass. */
export function fieldTestOf(condition: PathCondition): Test {
  const test = singleTestOf(condition);
  return (found) => (Array.isArray(found) ? found.some(test) : test(found));
}

function combined<Row>(condition: Condition, testOf: (part: PathCondition) => Test<Row>): Test<Row> {
  switch (condition.op) {
    case 'all': {
      const tests = condition.of.map((part) => combined(part, testOf));
      return (row) => tests.every((test) => test(row));
    }
    case 'any': {
      const tests = condition.of.map((part) => combined(part, testOf));
      return (row) => tests.some((test) => test(row));
    }
    case 'not': {
      const test = combined(condition.of, testOf);
      return (row) => !test(row);
    }
    default:
      return testOf(condition);
  }
}

function singleTestOf(condition: PathCondition): Test {
  switch (condition.op) {
    case 'has': {
      const test = combined(condition.of, elementTestOf);
      return (element) => element !== undefined && test(element);
    }
    case 'record': {
      const test = rowTestOf(condition.of, valueReaders);
      return (element) => isRecord(element) && test(element);
    }
    case 'oneOf':
      return equalityWith(condition.fields);
    case 'startsWith': {
      const beginning = condition.field;
      // Half of a surrogate pair is not the beginning of the pair, as it is not in an index.
      return (field) =>
        typeof field === 'string' &&
        field.startsWith(beginning) &&
        (field.codePointAt(beginning.length - 1) ?? 0) <= 0xffff;
    }
    default: {
      const compare = comparisonWith(condition.field);
      if (condition.op === 'gt') return (field) => compare(field) > 0;
      if (condition.op === 'gte') return (field) => compare(field) >= 0;
      return condition.op === 'lt' ? (field) => compare(field) < 0 : (field) => compare(field) <= 0;
    }
  }
}

/** An element that is an array itself is looked into only by another `has`. */
function elementTestOf(part: PathCondition): Test {
  return part.path === '' && part.op !== 'has' ? singleTestOf(part) : rowTestOf(part, valueReaders);
}
