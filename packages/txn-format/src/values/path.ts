// A path is the names on the way to a field, joined by dots. A name that is empty or holds a dot is written as one more dot and its JSON:
//
//   profile.joined      votes.."ada@example.org".count
import { types } from 'node:util';

/** The most characters that a path can have. */
export const maxPathLength = 256;

const position = /^\d+$/;
/** One name with the dot before it. */
const step = /\.(?:\.("(?:[^"\\]|\\.)*")|([^.]+))/gy;

/** The path of these names. The inverse of `namesOf`. */
export function pathOf(names: readonly string[]): string {
  return names.map((name) => (name === '' || name.includes('.') ? `.${JSON.stringify(name)}` : name)).join('.');
}

/** The names on the way to a field, for a text for which `isFieldPath` holds. */
export function namesOf(path: string): string[] {
  if (path === '') return [];
  const names = path.split('.');
  if (!names.includes('')) return names;
  return Array.from(`.${path}`.matchAll(step), ([, quoted, plain]) => plain ?? JSON.parse(quoted as string));
}

/** Whether a text is a path. The empty one stands for the value itself. A field has only one path, so paths compare as texts. */
export function isFieldPath(path: unknown): path is string {
  try {
    return typeof path === 'string' && path.length <= maxPathLength && pathOf(namesOf(path)) === path;
  } catch {
    return false;
  }
}

/**
 * What a path reaches in a value: one field, or `undefined` if that is missing. If the path meets an array or a Set, at its end or before a
 * name that is no position, the result is an array of what it reaches in the elements. That has `undefined` if an element lacks the field.
 * As in MongoDB, an array that lies directly in another is one element. The result may be a part of the value, and must not be changed.
 */
export function fieldAt(value: unknown, names: readonly string[]): unknown {
  let found = value;
  for (let at = 0; at < names.length; at += 1) {
    const name = names[at] as string;
    if (isList(found) && !isPosition(name)) return fieldsInElements(found, names.slice(at));
    found = propertyOf(found, name);
  }
  return isList(found) && !Array.isArray(found) ? [...found] : found;
}

/** Whether a name is a position in an array. */
export function isPosition(name: string): boolean {
  return position.test(name);
}

/** Whether a value is an object of named fields. */
export function isRecord(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return Object.prototype.toString.call(value) === '[object Object]';
}

/** Whether a value is an array, a Set, a Map or an object of named fields. */
export function hasParts(value: unknown): boolean {
  return typeof value === 'object' && (isRecord(value) || isList(value) || types.isMap(value));
}

function fieldsInElements(list: Iterable<unknown>, names: readonly string[]): unknown[] {
  const fields: unknown[] = [];
  const [name = '', ...rest] = names;
  for (const element of list) {
    const found = isList(element) ? undefined : fieldAt(propertyOf(element, name), rest);
    if (Array.isArray(found)) for (const one of found) fields.push(one);
    else fields.push(found);
  }
  return fields;
}

/** The property of a value. Only own properties count, so that no path reaches a prototype. */
export function propertyOf(value: unknown, name: string): unknown {
  const isThere = typeof value === 'object' && value !== null && Object.hasOwn(value, name);
  return isThere ? (value as Readonly<Record<string, unknown>>)[name] : undefined;
}

/** Whether a value is an array or a Set. Asking for a Set is a call into Node.js, which most objects are spared. */
export function isList(value: unknown): value is readonly unknown[] | ReadonlySet<unknown> {
  if (typeof value !== 'object' || value === null) return false;
  return Array.isArray(value) || (Symbol.iterator in value && types.isSet(value));
}
