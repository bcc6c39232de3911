// The fields of an entry's value, and their bytes in the key of a row. A field is written as a part of a tuple, with two more types:
//
//   0 null   nothing follows
//   8 Date   its milliseconds as a number
//
// A field with `ignoreCase` is folded first. A `descending` field has 254 less its type, and then its other bytes with all bits flipped;
// a string or bytes get a second 00 before that, so that no field is the beginning of another. So no field begins with the byte ff.
import { types } from 'node:util';
import { keyText } from '@flotilla/region';
import { decodeStructured, isStructured } from '../structured-content.ts';
import { decodePart, fitsTuple, flipped, tuplePartText } from '../tuple-part.ts';
import { foldCase } from './case-folding.ts';
import type { FieldKind } from './index-kind.ts';

/** What a field has to be for its entry to be in an index. */
export type IndexPart = string | number | bigint | boolean | Uint8Array | Date;

/** A field of a row. Only a field with `nulls` can be null. */
export type RowField = IndexPart | null;

/** The names on the way to a field. */
export type FieldPath = readonly string[];

const nullText = '\x00';
const dateType = '\x08';
const highestType = 254;
const position = /^\d+$/;

/**
 * The value in a stored content, which begins at `from`, whichever way the program has opened the collection. What is neither JSON nor
 * structured has no fields.
 */
export function decodedContent(bytes: Uint8Array, from = 0): unknown {
  try {
    if (isStructured(bytes, from)) return decodeStructured(bytes.subarray(from));
    return JSON.parse((Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes)).toString(undefined, from));
  } catch {
    return undefined;
  }
}

/** Whether an index can hold a value. */
export function isIndexPart(part: unknown): part is IndexPart {
  if (typeof part === 'string' || typeof part === 'boolean') return true;
  if (typeof part === 'bigint') return fitsTuple(part);
  if (typeof part === 'number' || types.isDate(part)) return !Number.isNaN(Number(part));
  return types.isUint8Array(part);
}

/** What a value has at a path; `undefined` if it has nothing there. */
export function valueAt(value: unknown, path: FieldPath): unknown {
  let found = value;
  for (const name of path) found = propertyOf(found, name);
  return found;
}

/**
 * What a value has at a path, with the elements in the place of each array or Set at the end of the path, or before a name that is no
 * position. An empty one counts as a missing field.
 */
export function elementsAt(value: unknown, path: FieldPath): readonly unknown[] {
  let found: readonly unknown[] = [value];
  let isMissing = false;
  for (const name of path) {
    const holders = position.test(name) ? found : found.flatMap(elementsOf);
    // What has ended is not carried along, or a long path would multiply the work on a long array.
    found = holders.map((holder) => propertyOf(holder, name)).filter((one) => one !== undefined);
    isMissing ||= found.length < holders.length;
  }
  const elements = found.flatMap(elementsOf);
  if (isMissing) elements.push(undefined);
  return elements;
}

/** Whether a path leads to an array or a Set, or ends early at one, so that only `each` could index the field. */
export function meetsElements(value: unknown, path: FieldPath): boolean {
  let found = value;
  for (const name of path) {
    const next = propertyOf(found, name);
    if (next === undefined) return !position.test(name) && hasElements(found);
    found = next;
  }
  return hasElements(found);
}

/** The `keyText` of a field in the key of a row. */
export function fieldText(field: RowField, kind: FieldKind): string {
  const text = ascendingText(kind.ignoreCase && typeof field === 'string' ? foldCase(field) : field);
  if (!kind.descending) return text;
  return descendingText(typeof field === 'string' || types.isUint8Array(field) ? `${text}\0` : text);
}

/** Below, at or above 0, as a field lies before, at or behind another in an ascending index. */
export function compareFields(left: RowField, right: RowField): number {
  // The texts of numbers sort as the numbers do, and take far longer to make.
  const areNumbers = typeof left === 'number' && typeof right === 'number';
  const one = areNumbers ? left : ascendingText(left);
  const other = areNumbers ? right : ascendingText(right);
  return one < other ? -1 : Number(one > other);
}

/** The `keyText` with which the fields of all strings begin that begin with `beginning`. */
export function beginningText(beginning: string, kind: FieldKind): string {
  return fieldText(beginning, kind).slice(0, kind.descending ? -2 : -1);
}

/** The fields with which some bytes begin, up to the first that is null or not whole. A field with `ignoreCase` stays folded. */
export function leadingFieldsOf(bytes: Uint8Array): IndexPart[] {
  const fields: IndexPart[] = [];
  for (let rest = bytes; rest.length > 0;) {
    const first = rest[0] as number;
    const isDescending = 2 * first > highestType;
    const type = isDescending ? highestType - first : first;
    const isDate = type === dateType.charCodeAt(0);
    const ascending = isDescending ? flipped(rest) : Buffer.from(rest);
    const found = decodePart(ascending, 1, isDate ? tuplePartText(0).charCodeAt(0) : type);
    if (found === undefined || found.end > rest.length) break;
    const { end, part } = found;
    fields.push(isDate ? new Date(part as number) : part);
    rest = rest.subarray(isDescending && (typeof part === 'string' || typeof part === 'object') ? end + 1 : end);
  }
  return fields;
}

function ascendingText(field: RowField): string {
  if (field === null) return nullText;
  if (typeof field !== 'object' || !types.isDate(field)) return tuplePartText(field);
  return dateType + tuplePartText(field.getTime()).slice(1);
}

function descendingText(ascending: string): string {
  const bytes = flipped(Buffer.from(ascending, 'latin1'));
  bytes[0] = highestType - ascending.charCodeAt(0);
  return keyText(bytes);
}

function propertyOf(value: unknown, name: string): unknown {
  const isThere = typeof value === 'object' && value !== null && Object.hasOwn(value, name);
  return isThere ? (value as Readonly<Record<string, unknown>>)[name] : undefined;
}

function hasElements(value: unknown): value is readonly unknown[] | ReadonlySet<unknown> {
  return typeof value === 'object' && (Array.isArray(value) || types.isSet(value));
}

function elementsOf(value: unknown): readonly unknown[] {
  if (!hasElements(value)) return [value];
  const elements = [...value];
  return elements.length === 0 ? [undefined] : elements;
}
