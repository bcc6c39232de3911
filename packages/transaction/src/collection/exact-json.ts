import { invalid } from './call-options.ts';

/**
 * The JSON of a value that comes back from `JSON.parse` as it is.
 *
 * @throws {TransactionError} with code `invalidArgument` and the path of the first part that JSON would change or drop.
 */
export function exactJson(value: unknown): string {
  try {
    const flaw = flawOf(value, []);
    if (flaw === undefined) return JSON.stringify(value);
    throw invalid(`value${flaw.path}: ${flaw.what} cannot be stored as JSON`);
  } catch (error) {
    throw error instanceof RangeError ? invalid('value: is nested too deeply, or too large, for JSON') : error;
  }
}

interface Flaw {
  readonly path: string;
  readonly what: string;
}

function flawOf(value: unknown, parents: object[]): Flaw | undefined {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return undefined;
  if (typeof value === 'number') return Number.isFinite(value) ? undefined : { path: '', what: String(value) };
  if (typeof value !== 'object') return { path: '', what: value === undefined ? 'undefined' : `a ${typeof value}` };
  if (parents.includes(value)) return { path: '', what: 'a cycle' };
  const prototype: unknown = Object.getPrototypeOf(value);
  // Not compared with Object.prototype, of which each realm has its own.
  if (!Array.isArray(value) && prototype !== null && Object.getPrototypeOf(prototype) !== null) {
    return { path: '', what: `an instance of ${value.constructor?.name || 'a class'}` };
  }
  parents.push(value);
  for (const name of Array.isArray(value) ? value.keys() : Object.keys(value)) {
    const flaw = flawOf((value as Record<string, unknown>)[name], parents);
    if (flaw !== undefined) return { path: pathOf([name]) + flaw.path, what: flaw.what };
  }
  parents.pop();
  return undefined;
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
