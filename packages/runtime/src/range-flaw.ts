const usualOptions = {
  prefix: true,
  start: true,
  end: true,
  limit: true,
  reverse: true,
  signal: true,
  timeoutMs: true,
};

/**
 * Why an argument must not be taken for a range. A promise that was not awaited, a `URL` or an id object has no bounds, and would select
 * everything. An instance of a class is a range if it has one of the call's options, whose names are the keys of `known`. Arguments that are no
 * objects are left to the caller.
 */
export function rangeFlawOf(range: unknown, known: object = usualOptions): string | undefined {
  if (typeof range !== 'object' || range === null) return undefined;
  const prototype: object | null = Object.getPrototypeOf(range);
  // The plain objects of another realm, as under Jest, have another `Object.prototype`.
  if (prototype === null || Object.getPrototypeOf(prototype) === null) return undefined;
  const members = range as Readonly<Record<string, unknown>>;
  // A method is no option: id objects have `equals`, streams have `end`, and iterators have `filter`.
  const hasOption = (name: string) =>
    Object.hasOwn(range, name) || (name in range && typeof members[name] !== 'function');
  if (Object.keys(known).some(hasOption)) return undefined;
  const isPromise = typeof members['then'] === 'function';
  const kind = isPromise
    ? 'a promise, which has to be awaited'
    : `an instance of ${prototype.constructor.name || 'a class'}`;
  return `expected a range such as { prefix }, got ${kind}`;
}
