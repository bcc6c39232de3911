const boundNames = ['prefix', 'start', 'after', 'end', 'key', 'limit', 'reverse', 'state'];

/**
 * Why an argument must not be taken for a range. A promise that was not awaited, a `URL` or an id object has no bounds, and would select
 * everything. An instance of a class that has one of the bounds is a range. Arguments that are no objects are left to the caller.
 */
export function rangeFlawOf(range: unknown): string | undefined {
  if (typeof range !== 'object' || range === null) return undefined;
  const prototype: object | null = Object.getPrototypeOf(range);
  // The plain objects of another realm, as under Jest, have another `Object.prototype`.
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return undefined;
  if (boundNames.some((name) => name in range)) return undefined;
  const isPromise = typeof (range as { readonly then?: unknown }).then === 'function';
  const kind = isPromise
    ? 'a promise, which has to be awaited'
    : `an instance of ${prototype.constructor.name || 'a class'}`;
  return `expected a range such as { prefix }, got ${kind}`;
}
