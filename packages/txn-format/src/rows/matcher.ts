// Whether a value meets a condition. Clients and stores decide that with the same functions.
// A test throws a `RowWorkError` for a field that it cannot judge, since `not` would turn a silent miss into a match.
import { contentStartOf } from '../entry-value.ts';
import { RowWorkError } from '../row-work-error.ts';
import { keptTemporalNameOf } from '../temporal-classes.ts';
import { comparisonWith, equalityWith } from '../values/comparison.ts';
import { comparedContent } from '../values/content.ts';
import { fieldAt, isRecord, namesOf } from '../values/path.ts';
import { isLowNumber, leastTimeNumber, lowNumberReason, timeOfField } from '../values/time.ts';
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
    case 'oneOf': {
      const equals = equalityWith(condition.fields);
      // Whether a field is there can be said of any field.
      if (condition.fields.every((field) => field === null)) return equals;
      const miss = missOf(condition);
      return (field) => equals(field) || miss(field);
    }
    case 'startsWith': {
      const beginning = condition.field;
      const miss = missOf(condition);
      // Half of a surrogate pair is not the beginning of the pair, as it is not in an index.
      return (field) =>
        typeof field === 'string'
          ? field.startsWith(beginning) && (field.codePointAt(beginning.length - 1) ?? 0) <= 0xffff
          : miss(field);
    }
    default: {
      const compare = comparisonWith(condition.field);
      const miss = missOf(condition);
      const sign = condition.op.startsWith('gt') ? 1 : -1;
      const isIncluded = condition.op.endsWith('e');
      return (field) => {
        const order = sign * compare(field);
        return order > 0 || (order === 0 ? isIncluded : Number.isNaN(order) && miss(field));
      };
    }
  }
}

/** Whether a part of a condition refuses the numbers that are too low for a time. An equality does so only if such a number could be its time. */
export function refusesLowNumbers(condition: PathCondition): boolean {
  const msOf = (value: unknown) =>
    typeof value === 'number' || typeof value === 'bigint' ? undefined : timeOfField(value)?.ms;
  if (condition.op === 'oneOf') return condition.fields.some((one) => (msOf(one) ?? leastTimeNumber) < leastTimeNumber);
  return 'field' in condition && condition.op !== 'startsWith' && msOf(condition.field) !== undefined;
}

/** Makes the function that has the last word on a field which has not passed. Its messages say nothing of the content, since errors are logged. */
function missOf(condition: PathCondition): (field: unknown) => false {
  const comparesTimes = refusesLowNumbers(condition);
  return (field) => {
    if (comparesTimes && isLowNumber(field))
      throw new RowWorkError(`where: a time is compared with a field that is ${lowNumberReason}`);
    if (typeof field === 'object' && keptTemporalNameOf(field) === 'Duration')
      throw new RowWorkError(
        'where: a field is a Temporal.Duration, which has no order; store and compare a number, such as milliseconds',
      );
    return false;
  };
}

/** An element that is an array itself is looked into only by another `has`. */
function elementTestOf(part: PathCondition): Test {
  return part.path === '' && part.op !== 'has' ? singleTestOf(part) : rowTestOf(part, valueReaders);
}
