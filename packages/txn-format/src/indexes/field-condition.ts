// The conditions of a partial index, as the catalog has them.
import { equalityWith } from '../values/comparison.ts';
import { type Field, fieldAsJson, fieldRule } from '../values/field.ts';
import { asWrittenInJson } from '../values/json-digits.ts';
import { fieldAt, namesOf } from '../values/path.ts';
import { fieldText } from './field-bytes.ts';
import { formerFieldOf, isFormerPart, valueAt } from './index-field.ts';
import { type FieldCondition, plainField } from './index-kind.ts';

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

/** The test of rows 4, which is that of the same `where` in a query. */
export function testOf(condition: FieldCondition): ConditionTest {
  const path = namesOf(condition.path);
  const field = fieldOfCondition(condition);
  const equals = equalityWith([field]);
  const equalsInJson = typeof field === 'number' ? equalityWith([asWrittenInJson(field)]) : equals;
  return ({ isJson, value }) => {
    const test = isJson ? equalsInJson : equals;
    const found = fieldAt(value, path);
    return value !== undefined && (Array.isArray(found) ? found.some(test) : test(found));
  };
}

/** The test of rows 3: the whole field has the same type and the same value. */
export function formerTestOf(condition: FieldCondition): ConditionTest {
  const path = namesOf(condition.path);
  const field = fieldOfCondition(condition);
  const text = typeof field === 'object' && field !== null ? fieldText(field, plainField) : undefined;
  return ({ isJson, value }) => {
    const found = formerFieldOf(valueAt(value, path), isJson) ?? null;
    if (typeof found !== 'object' || found === null) return found === field;
    return isFormerPart(found) && fieldText(found, plainField) === text;
  };
}
