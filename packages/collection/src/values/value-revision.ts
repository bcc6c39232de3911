// What `update` stores under a schema. Its function makes a value from a stored one, which has been through the schema's transforms already.
//
// A standard schema cannot check without transforming. So it runs on its own output, which tells its transforms apart. One that leaves its own
// output alone (a default, trimming) is applied. One that changes its output again (euros to cents, a hash) is applied only
// to a changed part that is no number. A new number is usually computed from the stored one, whereas a new password must never be stored as it is.
// Further runs find the cases in which a part's output depends on other parts. Those are refused.
import { isDeepStrictEqual, types } from 'node:util';
import type { SchemaIssue } from '@flotilla/txn-client';
import { invalid } from '../call-options.ts';
import { isPlainObject, pathOf } from './value-flaw.ts';
import { outputOf, type SchemaResult, stepsOf, type ValueSchema } from './value-schema.ts';

type Path = readonly PropertyKey[];

// The function cannot simply return input, since a number would be taken for a stored one.
const usePut = 'write the entry with put, and with ifVersion if others change it';

/** A part of the function's result that the schema changes, and would change again. */
interface ConvertedPart {
  readonly path: Path;
  readonly before: unknown;
  readonly after: unknown;
}

/** @throws {TransactionError} with code `invalidArgument` if the schema refuses the value, or no right value can be told. */
export async function revisedOutput(schema: ValueSchema, stored: unknown, given: unknown): Promise<unknown> {
  const first = await schema['~standard'].validate(copyOf(given));
  const once = outputOf(first, first.issues && hintAt(first.issues, stored, given));
  if (isDeepStrictEqual(once, given)) return once;
  const second = await trial(schema, once);
  const converted: ConvertedPart[] = [];
  /** What the function's result is after the transforms that leave their output alone. */
  const tidied = merged([], given, once, (path, before, after) => {
    if (isDeepStrictEqual(before, after) || second.gives(path, after)) return after;
    converted.push({ path, before, after });
    return before;
  });
  if (converted.length === 0) return once;
  // Only a salt or a clock makes these runs differ.
  const [ofStored, ofTidied, again] = [
    await trial(schema, stored),
    await trial(schema, tidied),
    await trial(schema, given),
  ];
  merged([], given, once, (path, _, after) => {
    const isMisplaced = ofTidied.isValid && again.gives(path, after) && !ofTidied.gives(path, after);
    if (isMisplaced) throw undecidable(path, 'moves or combines');
  });
  const old = opened(stored);
  const isStored = storedPartsOf(old);
  const isApplied = ({ after, before, path }: ConvertedPart): boolean => {
    const isSteady = again.gives(path, after);
    if (!isSteady && (isNumber(after) || types.isDate(after))) return true;
    if (isStored(path, opened(before))) {
      // An unchanged part of which the schema now makes something else is computed from changed ones.
      const isStale = isSteady && ofStored.isValid && !ofStored.gives(path, after);
      if (isStale && isDeepStrictEqual(opened(before), partAt(old, path))) throw undecidable(path, 'moves or computes');
      return false;
    }
    const isRefusedAgain = second.refuses(path);
    if (isNumber(after) && typeof before === typeof after) {
      if (!second.isValid && !isRefusedAgain) throw undecidable(path, 'changes');
      return false;
    }
    if (isNumber(after) && before === undefined && second.isValid) throw undecidable(path, 'adds or renames');
    const isResized = elementsOf(before) !== undefined && elementsOf(after) !== undefined;
    if (isResized && !isRefusedAgain && partAt(old, path) !== undefined)
      throw undecidable(path, 'adds or drops elements of');
    return true;
  };
  const kept = new Set(converted.filter((part) => !isApplied(part)).map(({ path }) => pathOf(path)));
  return merged([], given, once, (path, before, after) => (kept.has(pathOf(path)) ? before : after));
}

/** Advice for a refusal of a part that the function has only taken over from the stored value. */
function hintAt(issues: readonly SchemaIssue[], stored: unknown, given: unknown): string {
  const [isStored, wanted] = [storedPartsOf(opened(stored)), opened(given)];
  const isOfStored = issues.map(stepsOf).some((path) => isStored(path, partAt(wanted, path)));
  return isOfStored ? ` (the schema refuses this part as it is stored; ${usePut})` : '';
}

/** Runs the schema to learn what it does. A transform may refuse its own output, or throw at it. */
async function trial(schema: ValueSchema, value: unknown) {
  // A schema may change its argument.
  const run = async () => schema['~standard'].validate(copyOf(value));
  const result = await run().catch((): SchemaResult<unknown> => ({ issues: [{ message: '' }] }));
  const output = result.issues === undefined ? opened(result.value) : undefined;
  const refused = result.issues?.map(stepsOf) ?? [];
  return {
    isValid: result.issues === undefined,
    gives: (path: Path, part: unknown) =>
      result.issues === undefined && isDeepStrictEqual(opened(part), partAt(output, path)),
    refuses: (path: Path) => refused.some((other) => other.every((step, at) => at >= path.length || step === path[at])),
  };
}

function undecidable(path: Path, action: string): Error {
  const cause = `the schema ${action} this part and also converts values, so update cannot tell what to store`;
  return invalid(`value${pathOf(path)}: ${cause}; return the part as it is to be stored, or ${usePut}`);
}

function isNumber(part: unknown): boolean {
  return typeof part === 'number' || typeof part === 'bigint';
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
