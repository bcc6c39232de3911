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
  const wanted = fieldOfCondition(condition);
  if (wanted === null || typeof wanted !== 'object') return (value) => (valueAt(value, path) ?? null) === wanted;
  const wantedText = fieldText(wanted, plainField);
  return (value) => {
    const found = valueAt(value, path);
    return typeof found === 'object' && isIndexPart(found) && fieldText(found, plainField) === wantedText;
  };
}
