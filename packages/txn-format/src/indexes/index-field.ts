// The fields that an index finds in an entry's value.
import { types } from 'node:util';
import { decodeStructured, isStructured } from '../structured-content.ts';
import { type Comparable, isComparable } from '../values/kind.ts';

/** The names on the way to a field. */
export type FieldPath = readonly string[];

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

/** Whether rows 2 and 3 can hold a field. They have no Temporal values. */
export function isFormerPart(part: unknown): part is Comparable {
  return isComparable(part) && (typeof part !== 'object' || types.isDate(part) || types.isUint8Array(part));
}

/** A field as rows 2 and 3 see it, which round a long integer of JSON. */
export function formerFieldOf(found: unknown, isJson: boolean): unknown {
  return isJson && typeof found === 'bigint' ? Number(found) : found;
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
