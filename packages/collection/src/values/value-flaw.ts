// Finds the part of a value that a format would change or drop, so that a write can be refused with that part's path.

import { isDeepStrictEqual, types } from 'node:util';
import { isBuiltInError, isPlainObject } from '@flotilla/runtime';
import { invalid } from '../call-options.ts';

/** What a format keeps beside plain objects and arrays. */
export interface ValueFormat {
  /** Ends the sentence "… cannot be stored". */
  readonly name: string;
  /** Follows that sentence. */
  readonly advice?: string;
  /** How many objects, arrays, Maps and Sets may lie within each other. */
  readonly maxDepth: number;
  /** Names a primitive or a function that the format does not keep. */
  flawOfPrimitive(value: unknown, isProperty: boolean): string | undefined;
  /** Names an object that the format does not keep, whatever its properties and elements are. */
  flawOfObject(value: object): string | undefined;
}

interface Flaw {
  readonly steps: PropertyKey[];
  readonly what: string;
}

/** The objects around a part of a value, the innermost first. */
interface Parent {
  readonly value: object;
  readonly depth: number;
  readonly outer: Parent | undefined;
}

const maxShownSteps = 32;

/**
 * Encodes a value that the format keeps.
 *
 * @throws {TransactionError} with code `invalidArgument` and the path of the first part that the format would change or drop.
 */
export function encodeExactly<Content>(
  value: unknown,
  format: ValueFormat,
  encode: (value: unknown) => Content,
): Content {
  try {
    const flaw = flawOf(value, format, undefined, false);
    if (flaw === undefined) return encode(value);
    const path = pathOf(flaw.steps.slice(0, maxShownSteps)) + (flaw.steps.length > maxShownSteps ? '…' : '');
    throw invalid(`value${path}: ${flaw.what} cannot be stored as ${format.name}${format.advice ?? ''}`);
  } catch (error) {
    throw isBuiltInError(error, 'RangeError')
      ? invalid(`value: is nested too deeply, or too large, for ${format.name}`)
      : error;
  }
}

/** Whether a value is an array of no subclass. The `Array.prototype` of every realm is an array itself, unlike that of a subclass. */
export function isPlainArray(value: unknown): value is unknown[] {
  return Array.isArray(value) && Array.isArray(Object.getPrototypeOf(value));
}

/** Whether an object is of this built-in class and of no subclass. Classes go by their names, because each realm has its own. */
export function isOfBuiltIn(value: object, name: string): boolean {
  const own: unknown = value.constructor;
  if (typeof own !== 'function' || own.name !== name) return false;
  return ['', 'TypedArray'].includes(Object.getPrototypeOf(own).name);
}

/** Names an object by its class. */
export function instanceText(value: object): string {
  return `an instance of ${value.constructor?.name || 'a class'}`;
}

/** The key of an enumerable property that no format keeps: a symbol, or any property of a built-in object beside its elements. */
export function strayKeyOf(value: object): PropertyKey | undefined {
  for (const symbol of Object.getOwnPropertySymbols(value)) {
    if (Object.prototype.propertyIsEnumerable.call(value, symbol)) return symbol;
  }
  // Listing the keys of an array makes a string for each element. So that is done only where there is another key.
  if (Array.isArray(value)) return Object.values(value).length > value.length ? Object.keys(value).at(-1) : undefined;
  if (types.isTypedArray(value))
    return isDeepStrictEqual(value, value.subarray()) ? undefined : Object.keys(value)[value.length];
  return isPlainObject(value) ? undefined : Object.keys(value)[0];
}

/** A path into a value as JavaScript writes it, such as `.lines[2]`. */
export function pathOf(steps: readonly PropertyKey[]): string {
  return steps
    .map((step) => {
      if (typeof step !== 'string') return `[${String(step)}]`;
      return /^[A-Za-z_$][\w$]*$/.test(step) ? `.${step}` : `[${JSON.stringify(step)}]`;
    })
    .join('');
}

function flawOf(
  value: unknown,
  format: ValueFormat,
  parent: Parent | undefined,
  isProperty: boolean,
): Flaw | undefined {
  if (value === null) return undefined;
  const isObject = typeof value === 'object';
  const what = isObject ? format.flawOfObject(value) : format.flawOfPrimitive(value, isProperty);
  if (what !== undefined) return { steps: [], what };
  if (!isObject) return undefined;
  for (let outer = parent; outer !== undefined; outer = outer.outer)
    if (outer.value === value) return { steps: [], what: 'a cycle' };
  const depth = parent?.depth ?? 0;
  if (depth === format.maxDepth) return { steps: [], what: `nesting of more than ${format.maxDepth} levels` };
  const stray = strayKeyOf(value);
  if (typeof stray === 'symbol') return { steps: [stray], what: 'a property whose key is a symbol' };
  if (stray !== undefined) return { steps: [stray], what: `a property of ${instanceText(value)}` };
  return flawWithin(value, format, { value, depth: depth + 1, outer: parent });
}

/** The elements of a Map or a Set have the paths that they have in `[...value]`. */
function flawWithin(value: object, format: ValueFormat, parent: Parent): Flaw | undefined {
  if (isPlainObject(value)) {
    for (const name in value) {
      if (!Object.hasOwn(value, name)) continue;
      const flaw = flawOf(value[name], format, parent, true) ?? flawOf(name, format, parent, false);
      if (flaw !== undefined) return { steps: [name, ...flaw.steps], what: flaw.what };
    }
    return undefined;
  }
  const isMap = !Array.isArray(value) && types.isMap(value);
  const elements = Array.isArray(value) ? value : elementsOf(value);
  for (let at = 0; at < elements.length; at += 1) {
    if (elements[at] === undefined && !(at in elements)) return { steps: [at], what: 'a hole in an array' };
    const flaw = flawOf(elements[at], format, parent, false);
    if (flaw !== undefined) return { steps: [...(isMap ? [at >> 1, at & 1] : [at]), ...flaw.steps], what: flaw.what };
  }
  return undefined;
}

/** The keys and values of a Map alternate. */
function elementsOf(value: object): unknown[] {
  if (types.isMap(value)) return [...value].flat();
  return types.isSet(value) ? [...value] : [];
}
