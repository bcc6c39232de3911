// Reaches, copies and compares the parts of a value.

import { types } from 'node:util';
import { isPlainObject } from '@flotilla/runtime';
import { isSameValue } from '../temporal-parts.ts';
import { isOfBuiltIn, isPlainArray, pathOf, strayKeyOf } from './value-flaw.ts';

/** The way to a part of a value. The elements of a Set or a Map have the positions that `elementsOf` gives them. */
export type Path = readonly PropertyKey[];

/** A copy shares what lies deeper than this with its original, so that the format refuses a value that is too deep for the stack. */
const maxCopiedDepth = 1_000;

/** Names a path without the positions of elements. */
export function placeOf(path: Path): string {
  return pathOf(path.map((step) => (typeof step === 'number' ? 0 : step)));
}

/** A field of an object; `undefined` for any other value, and for what the object only inherits. */
export function fieldOf(value: unknown, name: string): unknown {
  return isPlainObject(value) && Object.hasOwn(value, name) ? value[name] : undefined;
}

/** The part at a path; `undefined` if the value has none there. */
export function partAt(value: unknown, path: Path): unknown {
  return path.reduce((part, step) => (part as Record<PropertyKey, unknown> | undefined)?.[step], value);
}

/** Whether a value is a plain object or an instance of a program's class, and so no array, Date, Map or other built-in. */
export function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && Object.prototype.toString.call(value) === '[object Object]';
}

/**
 * The elements of an array, a Set or a Map, the latter as `{ key, value }`. A Map with the keys of `like` has them in that order, which an
 * asynchronous schema does not keep.
 */
export function elementsOf(value: unknown, like?: unknown): unknown[] | undefined {
  if (Array.isArray(value)) return value;
  if (types.isSet(value)) return [...value];
  if (!types.isMap(value)) return undefined;
  const isAlike = types.isMap(like) && like.size === value.size && [...like.keys()].every((key) => value.has(key));
  return [...(isAlike ? like : value).keys()].map((key) => ({ key, value: value.get(key) }));
}

/** The inverse of `elementsOf`, for a container of the type of `like`. */
export function withElements(like: unknown, elements: unknown[]): unknown {
  if (types.isSet(like)) return new Set(elements);
  if (!types.isMap(like)) return elements;
  return new Map((elements as { key: unknown; value: unknown }[]).map(({ key, value }) => [key, value]));
}

/** A copy of the containers in a value. A cycle, and a container that no format keeps, stay as they are, so that the write is refused for them. */
export function copyOf(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const copies = new Map<object, unknown>();
  const copied = (part: unknown, depth: number): unknown => {
    if (typeof part !== 'object' || part === null || depth > maxCopiedDepth) return part;
    const known = copies.get(part);
    if (known !== undefined) return known;
    if (isPlainObject(part)) {
      const copy = { ...part };
      copies.set(part, copy);
      for (const name of Object.keys(copy))
        if (typeof copy[name] === 'object') copy[name] = copied(copy[name], depth + 1);
      return copy;
    }
    const isPlain = isPlainArray(part) || isOfBuiltIn(part, 'Map') || isOfBuiltIn(part, 'Set');
    const elements = isPlain && strayKeyOf(part) === undefined ? elementsOf(part) : undefined;
    if (elements === undefined) return part;
    copies.set(part, part);
    const copy = withElements(
      part,
      elements.map((element) => copied(element, depth + 1)),
    );
    copies.set(part, copy);
    return copy;
  };
  return copied(value, 0);
}

/** The path of the first part in which two values differ; `undefined` if they are equal. A field that is `undefined` equals a missing one. */
export function differenceOf(one: unknown, other: unknown, seen?: Map<unknown, unknown>): Path | undefined {
  if (one === other || Object.is(one, other)) return undefined;
  if (typeof one !== 'object' || typeof other !== 'object') return [];
  const compared = seen ?? new Map<unknown, unknown>();
  if (compared.get(one) === other) return undefined;
  compared.set(one, other);
  if (isPlainObject(one) && isPlainObject(other)) {
    for (const name of Object.keys(one)) {
      const within = differenceOf(one[name], Object.hasOwn(other, name) ? other[name] : undefined, compared);
      if (within !== undefined) return [name, ...within];
    }
    const added = Object.keys(other).find((name) => !Object.hasOwn(one, name) && other[name] !== undefined);
    return added === undefined ? undefined : [added];
  }
  const [ones, others] = [elementsOf(one), elementsOf(other, one)];
  // A Set has no order.
  if (ones === undefined || others === undefined || types.isSet(one)) return isSameValue(one, other) ? undefined : [];
  if (ones.length !== others.length || types.isSet(other) || types.isMap(one) !== types.isMap(other)) return [];
  for (let at = 0; at < ones.length; at += 1) {
    const within = differenceOf(ones[at], others[at], compared);
    if (within !== undefined) return [at, ...within];
  }
  return undefined;
}
