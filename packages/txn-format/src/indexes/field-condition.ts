import { types } from 'node:util';
import { fieldText, isIndexPart, type RowField, valueAt } from './index-field.ts';
import { type FieldCondition, plainField } from './index-kind.ts';

/** The condition that a value has a field at a path. Equal fields give equal conditions. */
export function conditionOf(path: string, field: RowField): FieldCondition {
  if (types.isDate(field)) return { path, type: 'date', text: String(field.getTime()) };
  if (types.isUint8Array(field)) return { path, type: 'bytes', text: Buffer.from(field).toString('base64') };
  const type = field === null ? 'null' : (typeof field as 'string' | 'number' | 'bigint' | 'boolean');
  return { path, type, text: String(field) };
}

/** The inverse of `conditionOf`, for a condition for which `isCondition` holds. */
export function fieldOfCondition({ text, type }: FieldCondition): RowField {
  switch (type) {
    case 'null':
      return null;
    case 'string':
      return text;
    case 'number':
      return Number(text);
    case 'bigint':
      return /^-?\d+$/.test(text) ? BigInt(text) : Number.NaN;
    case 'boolean':
      return text === 'true';
    case 'bytes':
      return Buffer.from(text, 'base64');
    case 'date':
      return new Date(Number(text));
  }
}

/** Whether `conditionOf` can have given a condition. */
export function isCondition(condition: FieldCondition): boolean {
  const field = fieldOfCondition(condition);
  if (field !== null && !isIndexPart(field)) return false;
  return conditionOf(condition.path, field).text === condition.text;
}

/** Makes the function that tells whether an entry's value meets a condition. */
export function testOf(condition: FieldCondition): (value: unknown) => boolean {
  const path = condition.path.split('.');
  const isWanted = equalityOf([fieldOfCondition(condition)]);
  return (value) => isWanted(valueAt(value, path));
}

/** Makes the function that tells whether what a value has at a path equals one of some fields. Null also stands for a missing field. */
export function equalityOf(fields: readonly RowField[]): (found: unknown) => boolean {
  const primitives = new Set<unknown>();
  const texts = new Set<string>();
  for (const field of fields) {
    if (field === null || typeof field !== 'object') primitives.add(field);
    else texts.add(fieldText(field, plainField));
  }
  return (found) => {
    if (found === null || typeof found !== 'object') return primitives.has(found ?? null);
    return texts.size > 0 && isIndexPart(found) && texts.has(fieldText(found, plainField));
  };
}
