// The conditions of a partial index, as the catalog has them.
import { equalityWith } from '../values/comparison.ts';
import { type Field, fieldAsJson, fieldRule } from '../values/field.ts';
import { asWrittenInJson } from '../values/json-digits.ts';
import { kindOf } from '../values/kind.ts';
import { fieldAt, namesOf } from '../values/path.ts';
import { compareTimes, timeOfField, timeOfLimit, timeOfMilliseconds } from '../values/time.ts';
import { fieldText } from './field-bytes.ts';
import { formerFieldOf, isFormerPart, valueAt } from './index-field.ts';
import { type FieldCondition, plainField } from './index-kind.ts';
import type { RowsFormat } from './rows-format.ts';

/** Whether an entry's value meets a condition. */
export type ConditionTest = (entry: { readonly value: unknown; readonly isJson: boolean }) => boolean;

/** The condition that a value has a field at a path. */
export function conditionOf(path: string, field: Field): FieldCondition {
  const [type, text] = fieldAsJson(field);
  return { path, type: type as FieldCondition['type'], text };
}

/** The inverse of `conditionOf`. @throws {Error} for a condition that it cannot have given. */
export function fieldOfCondition({ text, type }: FieldCondition): Field {
  return fieldRule([type, text]);
}

/** The test of rows 5 is that of the same `where` in a query, except that it refuses no field. */
export function testOf(condition: FieldCondition, format: RowsFormat): ConditionTest {
  if (format === 3) return testOfRows3(condition);
  const path = namesOf(condition.path);
  const field = fieldOfCondition(condition);
  const equalityOf = (value: Field) => (format === 4 ? equalityOfRows4(value) : equalityWith([value]));
  const equals = equalityOf(field);
  const equalsInJson = typeof field === 'number' ? equalityOf(asWrittenInJson(field)) : equals;
  return ({ isJson, value }) => {
    const test = isJson ? equalsInJson : equals;
    const found = fieldAt(value, path);
    return value !== undefined && (Array.isArray(found) ? found.some(test) : test(found));
  };
}

/** In rows 4, a number or a day matches only its own kind. A time matches any number of milliseconds, and no hour without minutes. */
function equalityOfRows4(value: Field): (field: unknown) => boolean {
  const time = timeOfLimit(value);
  if (time === undefined) {
    const equals = equalityWith([value]);
    return (field) => (typeof value === 'string' ? field === value : equals(field) && kindOf(field) === kindOf(value));
  }
  return (field) => {
    if (typeof field === 'string' && /^[^:]*\dT[^:]*$/i.test(field)) return false;
    const found = kindOf(field) === 'number' ? timeOfMilliseconds(Number(field)) : timeOfField(field);
    return found !== undefined && compareTimes(found, time) === 0;
  };
}

/** The whole field has the same type and the same value. */
function testOfRows3(condition: FieldCondition): ConditionTest {
  const path = namesOf(condition.path);
  const field = fieldOfCondition(condition);
  const text = typeof field === 'object' && field !== null ? fieldText(field, plainField) : undefined;
  return ({ isJson, value }) => {
    const found = formerFieldOf(valueAt(value, path), isJson) ?? null;
    if (typeof found !== 'object' || found === null) return found === field;
    return isFormerPart(found) && fieldText(found, plainField) === text;
  };
}
