// What `update` stores under a schema. Its function makes a value from a stored one, which has been through the schema's transforms already.
//
// A standard schema cannot check without transforming. So it runs twice, which tells its transforms apart. One that leaves its own
// output alone (a default, trimming) is applied. One that changes its output again (euros to cents, a hash) is applied only
// to a changed part that is no number. A new number is usually computed from the stored one, whereas a new password must never be stored as it is.
import { isDeepStrictEqual, types } from 'node:util';
import type { SchemaIssue } from '../client/transaction-error.ts';
import { invalid } from './call-options.ts';
import { isPlainObject, pathOf } from './value-flaw.ts';
import { outputOf, stepsOf, type ValueSchema } from './value-schema.ts';

type Path = readonly PropertyKey[];

// The function cannot simply return input, since a number would be taken for a stored one.
const usePut = 'write the entry with put, and with ifVersion if others change it';

/** @throws {TransactionError} with code `invalidArgument` if the schema refuses the value, or no right value can be told. */
export async function revisedOutput(schema: ValueSchema, stored: unknown, given: unknown): Promise<unknown> {
  // A schema may change its argument.
  const run = async (value: unknown) => schema['~standard'].validate(copyOf(value));
  /** A transform may refuse its own output, or throw at it. */
  const tryRun = (value: unknown) =>
    run(value).then(
      (result) => (result.issues === undefined ? opened(result.value) : undefined),
      () => undefined,
    );
  const first = await run(given);
  const [old, wanted] = [opened(stored), opened(given)];
  const isStored = storedPartsOf(old);
  const isOfStored = (issue: SchemaIssue): boolean => isStored(stepsOf(issue), partAt(wanted, stepsOf(issue)));
  const hint = first.issues?.some(isOfStored) ? ` (the schema refuses this part as it is stored; ${usePut})` : '';
  const once = outputOf(first, hint);
  if (isDeepStrictEqual(once, given)) return once;
  const twice = await tryRun(once);
  /** The parts that the function has left as they were, with what the schema would make of them. */
  const untouched: { readonly path: Path; readonly made: unknown }[] = [];
  const value = merged([], given, once, (path, before, after) => {
    const [part, made] = [opened(before), opened(after)];
    if (isDeepStrictEqual(part, made)) return after;
    if (twice !== undefined && isDeepStrictEqual(made, partAt(twice, path))) return after;
    if (isStored(path, part)) {
      if (isDeepStrictEqual(part, partAt(old, path))) untouched.push({ path, made });
      return before;
    }
    if (twice !== undefined && Array.isArray(part) && Array.isArray(made) && partAt(old, path) !== undefined) {
      throw invalid(
        `value${pathOf(path)}: the schema adds or drops elements here, and would transform the stored ones again; ${usePut}`,
      );
    }
    return typeof before === typeof after && (typeof after === 'number' || typeof after === 'bigint') ? before : after;
  });
  // If the schema makes something else of an untouched part than it does in the stored value, it computes that part from a changed one.
  const ofStored = untouched.length > 0 ? await tryRun(stored) : undefined;
  if (ofStored === undefined) return value;
  const differing = untouched.filter(({ made, path }) => !isDeepStrictEqual(made, partAt(ofStored, path)));
  if (differing.length === 0) return value;
  // A salt or a clock makes them differ too, but gives no result a second time.
  const repeated = await tryRun(given);
  const stale = differing.find(({ made, path }) => isDeepStrictEqual(made, partAt(repeated, path)));
  if (stale === undefined) return value;
  throw invalid(
    `value${pathOf(stale.path)}: the schema computes this part from others that it transforms, which update cannot repeat; ` +
      `set the part in the function, or ${usePut}`,
  );
}

/** Walks a value and the schema's output for it side by side, and has `choose` decide on each part in which they cannot be followed further. */
function merged(
  path: Path,
  before: unknown,
  after: unknown,
  choose: (path: Path, before: unknown, after: unknown) => unknown,
): unknown {
  if (isPlainObject(before) && isPlainObject(after)) {
    const partOf = (name: string) => merged([...path, name], before[name], after[name], choose);
    return Object.fromEntries(Object.keys(after).map((name) => [name, partOf(name)]));
  }
  const isSameKind = types.isMap(before) === types.isMap(after);
  const [given, made] = [elementsOf(before), elementsOf(after, before)];
  if (!isSameKind || given === undefined || made?.length !== given.length) return choose(path, before, after);
  return withElements(
    after,
    made.map((part, at) => merged([...path, at], given[at], part, choose)),
  );
}

/** Tells whether a stored value has a part at a path. The function of `update` may move elements, so any position in an array counts. */
function storedPartsOf(stored: unknown): (path: Path, part: unknown) => boolean {
  const known = new Map<string, ReadonlySet<unknown>>();
  const partsAt = (path: Path): unknown[] =>
    path.reduce<unknown[]>(
      (parts, step) => parts.flatMap((part) => (Array.isArray(part) ? part : [partAt(part, [step])])),
      [stored],
    );
  return (path, part) => {
    if (part === undefined) return false;
    if (isDeepStrictEqual(part, partAt(stored, path))) return true;
    const name = pathOf(path.map((step) => (typeof step === 'number' ? 0 : step)));
    const parts = known.get(name) ?? new Set(partsAt(path));
    known.set(name, parts);
    return typeof part === 'object' ? [...parts].some((one) => isDeepStrictEqual(one, part)) : parts.has(part);
  };
}

function partAt(value: unknown, path: Path): unknown {
  return path.reduce((part, step) => (part as Record<PropertyKey, unknown> | undefined)?.[step], value);
}

/**
 * The elements of an array, a Set or a Map, the latter as `{ key, value }`. A Map with the keys of `like` gives them in that order, which an
 * asynchronous schema does not keep.
 */
function elementsOf(value: unknown, like?: unknown): unknown[] | undefined {
  if (Array.isArray(value)) return value;
  if (types.isSet(value)) return [...value];
  if (!types.isMap(value)) return undefined;
  const isAlike = types.isMap(like) && like.size === value.size && [...like.keys()].every((key) => value.has(key));
  return [...(isAlike ? like : value).keys()].map((key) => ({ key, value: value.get(key) }));
}

/** The inverse of `elementsOf`, for a container of the kind of `like`. */
function withElements(like: unknown, elements: unknown[]): unknown {
  if (types.isSet(like)) return new Set(elements);
  if (!types.isMap(like)) return elements;
  return new Map((elements as { key: unknown; value: unknown }[]).map(({ key, value }) => [key, value]));
}

/** A copy with an array of elements in the place of each Set and Map, so that a path reaches every part. */
function opened(value: unknown): unknown {
  return elementsOf(value)?.map(opened) ?? withParts(value, opened);
}

function copyOf(value: unknown): unknown {
  const elements = elementsOf(value);
  return elements === undefined ? withParts(value, copyOf) : withElements(value, elements.map(copyOf));
}

function withParts(value: unknown, change: (part: unknown) => unknown): unknown {
  if (!isPlainObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, change(part)]));
}
