// Compares a value with a schema's output for it, part by part.

import { types } from 'node:util';
import { isPlainObject } from '@flotilla/runtime';
import { isSameValue } from '../temporal-parts.ts';
import { isOfBuiltIn, isPlainArray, pathOf, strayKeyOf } from './value-flaw.ts';

/** The way to a part of a value. */
export type Path = readonly PropertyKey[];

/** What `choose` returns for a field that the result is to lack. */
export const leftOut: unique symbol = Symbol('leftOut');

/** Walks a value and the schema's output for it side by side, and has `choose` decide on each part in which they cannot be followed further. */
export function merged(
  path: Path,
  before: unknown,
  after: unknown,
  choose: (path: Path, before: unknown, after: unknown) => unknown,
): unknown {
  if (before === after) return choose(path, before, after);
  if (isPlainObject(before) && isPlainObject(after)) {
    const partOf = (name: string) => merged([...path, name], before[name], after[name], choose);
    const fields = Object.keys(after).map((name) => [name, partOf(name)] as const);
    return Object.fromEntries(fields.filter(([, part]) => part !== leftOut));
  }
  const isSameKind = types.isMap(before) === types.isMap(after);
  const given = elementsOf(before);
  const made = elementsOf(after, before);
  if (!isSameKind || given === undefined || made?.length !== given.length) return choose(path, before, after);
  return withElements(
    after,
    made.map((part, at) => merged([...path, at], given[at], part, choose)),
  );
}

/** Whether a schema's output may have something else in the place of a part of the value. A default or a stripped field does not count. */
export function altersPart(value: unknown, output: unknown): boolean {
  if (value === output || value === undefined) return false;
  if (isPlainObject(value) && isPlainObject(output))
    return Object.keys(output).some((name) => altersPart(value[name], output[name]));
  if (Array.isArray(value) && Array.isArray(output) && value.length === output.length)
    return output.some((element, at) => altersPart(value[at], element));
  return true;
}

/** Tells whether a stored value has a part at a path. The function of `update` may move elements, so any position in an array counts. */
export function storedPartsOf(stored: unknown): (path: Path, part: unknown) => boolean {
  const known = new Map<string, ReadonlySet<unknown>>();
  const partsAt = (path: Path): unknown[] =>
    path.reduce<unknown[]>(
      (parts, step) => parts.flatMap((part) => (Array.isArray(part) ? part : [partAt(part, [step])])),
      [stored],
    );
  return (path, part) => {
    if (part === undefined) return false;
    if (isSameValue(part, partAt(stored, path))) return true;
    const name = placeOf(path);
    const parts = known.getOrInsertComputed(name, () => new Set(partsAt(path)));
    return typeof part === 'object' ? [...parts].some((one) => isSameValue(one, part)) : parts.has(part);
  };
}

/** Names a path without the positions of elements. */
export function placeOf(path: Path): string {
  return pathOf(path.map((step) => (typeof step === 'number' ? 0 : step)));
}

/** The plain objects in a value. Two decodings of one stored value give them in the same order. */
export function objectsIn(value: unknown, found: object[] = []): object[] {
  if (typeof value !== 'object') return found;
  if (isPlainObject(value)) found.push(value);
  for (const part of isPlainObject(value) ? Object.values(value) : (elementsOf(value) ?? [])) objectsIn(part, found);
  return found;
}

/** A field of an object; `undefined` for any other value, and for what the object only inherits. */
export function fieldOf(value: unknown, name: string): unknown {
  return isPlainObject(value) && Object.hasOwn(value, name) ? value[name] : undefined;
}

/** The part at a path; `undefined` if the value has none there. */
export function partAt(value: unknown, path: Path): unknown {
  return path.reduce((part, step) => (part as Record<PropertyKey, unknown> | undefined)?.[step], value);
}

/**
 * The elements of an array, a Set or a Map, the latter as `{ key, value }`. A Map with the keys of `like` gives them in that order, which an
 * asynchronous schema does not keep.
 */
export function elementsOf(value: unknown, like?: unknown): unknown[] | undefined {
  if (Array.isArray(value)) return value;
  if (types.isSet(value)) return [...value];
  if (!types.isMap(value)) return undefined;
  const isAlike = types.isMap(like) && like.size === value.size && [...like.keys()].every((key) => value.has(key));
  return [...(isAlike ? like : value).keys()].map((key) => ({ key, value: value.get(key) }));
}

/** The inverse of `elementsOf`, for a container of the kind of `like`. */
export function withElements(like: unknown, elements: unknown[]): unknown {
  if (types.isSet(like)) return new Set(elements);
  if (!types.isMap(like)) return elements;
  return new Map((elements as { key: unknown; value: unknown }[]).map(({ key, value }) => [key, value]));
}

/** A copy with an array of elements in the place of each Set and Map, so that a path reaches every part. */
export function opened(value: unknown): unknown {
  return elementsOf(value)?.map(opened) ?? withParts(value, opened);
}

/** A copy of the containers in a value. One that no format keeps stays as it is, so that the write is refused for it. */
export function copyOf(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const isPlain = isPlainObject(value) || isPlainArray(value) || isOfBuiltIn(value, 'Map') || isOfBuiltIn(value, 'Set');
  if (!isPlain || strayKeyOf(value) !== undefined) return value;
  const elements = elementsOf(value);
  return elements === undefined ? withParts(value, copyOf) : withElements(value, elements.map(copyOf));
}

function withParts(value: unknown, change: (part: unknown) => unknown): unknown {
  if (!isPlainObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, change(part)]));
}
