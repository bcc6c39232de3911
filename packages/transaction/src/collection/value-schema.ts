import { isDeepStrictEqual } from 'node:util';
import { type SchemaIssue, TransactionError } from '../client/transaction-error.ts';
import { isPlainObject, pathOf } from './value-flaw.ts';

/** A schema of zod, valibot, ArkType or another library that follows https://standardschema.dev, as far as collections use it. */
export interface ValueSchema<Output = unknown> {
  readonly '~standard': {
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly output: Output } | undefined;
  };
}

/** A schema that also tells the type of the values that it takes. */
export interface TypedSchema<Output, Input> {
  readonly '~standard': ValueSchema<Output>['~standard'] & { readonly types?: { readonly input: Input } | undefined };
}

/** The type of the values that a schema gives. */
export type OutputOf<Schema> = Schema extends ValueSchema<infer Output> ? Output : never;

/** The type of the values that a schema takes. */
export type InputOf<Schema extends ValueSchema> =
  NonNullable<Schema['~standard']['types']> extends { readonly input: infer Input } ? Input : OutputOf<Schema>;

type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

type Path = readonly PropertyKey[];

/** Whether something follows Standard Schema. */
export function isSchema(given: unknown): given is ValueSchema {
  return typeof (given as Partial<ValueSchema> | null | undefined)?.['~standard']?.validate === 'function';
}

/** The output of a schema. @throws {TransactionError} with code `invalidArgument` and the schema's `issues`. */
export function outputOf(result: SchemaResult<unknown>, hint = ''): unknown {
  const { issues } = result;
  if (issues === undefined) return result.value;
  const lines = issues.slice(0, 5).map((issue) => `value${pathOf(stepsOf(issue))}: ${issue.message}`);
  throw new TransactionError('invalidArgument', lines.join('; ') + hint, { issues });
}

/**
 * What to store for a value that was made from a stored one, and so has been through the schema's transforms already.
 *
 * A standard schema cannot check without transforming. So it runs twice, which tells its transforms apart. One that leaves its own
 * output alone (a default, trimming) is applied. One that changes its output again (euros to cents, a hash) is applied only
 * to a changed part that is no number. A new number is usually computed from the stored one, whereas a new password must never be stored as it is.
 */
export async function revisedOutput(schema: ValueSchema, stored: unknown, given: unknown): Promise<unknown> {
  const standard = schema['~standard'];
  // A schema may change its argument.
  const run = async (value: unknown) => standard.validate(copyOf(value));
  const first = await run(given);
  const isStored = storedPartsOf(stored);
  const isOfStored = (issue: SchemaIssue): boolean => isStored(stepsOf(issue), partAt(given, stepsOf(issue)));
  // The function cannot simply return input, since a number would be taken for a stored one.
  const hint =
    ' (the schema refuses this part as it is stored; write the entry with put, and with ifVersion if others change it)';
  const once = outputOf(first, first.issues?.some(isOfStored) ? hint : '');
  if (isDeepStrictEqual(once, given)) return once;
  // A transform may throw at its own output.
  const second = await run(once).catch((): SchemaResult<unknown> => ({ issues: [{ message: '' }] }));
  const isApplied = (path: Path, before: unknown, after: unknown): boolean => {
    if (second.issues === undefined && isDeepStrictEqual(after, partAt(second.value, path))) return true;
    if (isStored(path, before)) return false;
    if (typeof before !== typeof after || (typeof after !== 'number' && typeof after !== 'bigint')) return true;
    return second.issues !== undefined && !second.issues.some((issue) => overlap(stepsOf(issue), path));
  };
  const merged = (path: Path, before: unknown, after: unknown): unknown => {
    if (isPlainObject(before) && isPlainObject(after)) {
      const parts = Object.entries(after).map(([name, part]) => [name, merged([...path, name], before[name], part)]);
      return Object.fromEntries(parts);
    }
    if (Array.isArray(before) && Array.isArray(after) && before.length === after.length) {
      return after.map((part, at) => merged([...path, at], before[at], part));
    }
    return isApplied(path, before, after) ? after : before;
  };
  return merged([], given, once);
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

function stepsOf({ path = [] }: SchemaIssue): Path {
  return path.map((step) => (typeof step === 'object' ? step.key : step));
}

function partAt(value: unknown, path: Path): unknown {
  return path.reduce((part, step) => (part as Record<PropertyKey, unknown> | undefined)?.[step], value);
}

function overlap(one: Path, other: Path): boolean {
  return one.every((step, at) => at >= other.length || step === other[at]);
}

function copyOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(copyOf);
  if (!isPlainObject(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([name, part]) => [name, copyOf(part)]));
}
