// Finds the part of a value that a format would change or drop, so that a write can be refused with that part's path.
import { invalid } from '../call-options.ts';

/** What a format keeps beside plain objects and arrays. */
export interface ValueFormat {
  /** Ends the sentence "… cannot be stored". */
  readonly name: string;
  /** Follows that sentence. */
  readonly advice?: string;
  /** Names a primitive or a function that the format does not keep. */
  flawOfPrimitive(value: unknown, isProperty: boolean): string | undefined;
  /** The values inside an instance of a class; `undefined` if the format does not keep that class. */
  partsOf(instance: object): readonly unknown[] | undefined;
}

interface Flaw {
  readonly path: string;
  readonly what: string;
}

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
    const flaw = flawOf(value, format, [], false);
    if (flaw === undefined) return encode(value);
    throw invalid(`value${flaw.path}: ${flaw.what} cannot be stored as ${format.name}${format.advice ?? ''}`);
  } catch (error) {
    throw error instanceof RangeError
      ? invalid(`value: is nested too deeply, or too large, for ${format.name}`)
      : error;
  }
}

/** Whether a value is an object of no class. Each realm has an `Object.prototype` of its own, so that is not compared. */
export function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== 'object' || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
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

function flawOf(value: unknown, format: ValueFormat, parents: object[], isProperty: boolean): Flaw | undefined {
  if (value === null) return undefined;
  if (typeof value !== 'object') {
    const what = format.flawOfPrimitive(value, isProperty);
    return what === undefined ? undefined : { path: '', what };
  }
  if (parents.includes(value)) return { path: '', what: 'a cycle' };
  const parts = Array.isArray(value) || isPlainObject(value) ? value : format.partsOf(value);
  if (parts === undefined) return { path: '', what: `an instance of ${value.constructor?.name || 'a class'}` };
  parents.push(value);
  const isList = Array.isArray(parts);
  for (const name of isList ? parts.keys() : Object.keys(parts)) {
    const flaw =
      flawOf((parts as Record<string, unknown>)[name], format, parents, !isList) ??
      (isList ? undefined : flawOf(name, format, parents, false));
    if (flaw !== undefined) return { path: pathOf([name]) + flaw.path, what: flaw.what };
  }
  parents.pop();
  return undefined;
}
