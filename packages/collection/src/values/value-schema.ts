import { types } from 'node:util';
import { type SchemaIssue, TransactionError } from '@flotilla/txn-client';
import { pathOf } from './value-flaw.ts';
import { isZodSchema, runZodSchema } from './zod-schema.ts';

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

/** What a schema says of a value. */
export type SchemaResult<Output> =
  { readonly value: Output; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] };

type Verdict = SchemaResult<unknown> | Promise<SchemaResult<unknown>>;
type Attempt = SchemaResult<unknown> & { readonly cause?: unknown };

/** Whether something follows Standard Schema. */
export function isSchema(given: unknown): given is ValueSchema {
  return typeof (given as Partial<ValueSchema> | null | undefined)?.['~standard']?.validate === 'function';
}

/** Only an asynchronous schema returns a promise. */
export function runSchema(schema: ValueSchema, value: unknown): Verdict {
  const result = isZodSchema(schema) ? runZodSchema(schema, value) : schema['~standard'].validate(value);
  return 'then' in result ? Promise.resolve(result) : result;
}

/** As `runSchema`, for a value that the program has not written. What the schema throws becomes the `cause` of a refusal. */
export function trySchema(schema: ValueSchema, value: unknown): Attempt | Promise<Attempt> {
  const refusal = (cause: unknown): Attempt => ({ issues: [], cause });
  try {
    const result = runSchema(schema, value);
    return 'then' in result ? result.catch(refusal) : result;
  } catch (cause) {
    return refusal(cause);
  }
}

/** Goes on at once unless `value` is a promise, so that a synchronous schema leaves a write synchronous. */
export function andThen<Early, Result>(
  value: Early | Promise<Early>,
  next: (value: Early) => Result | Promise<Result>,
): Result | Promise<Result> {
  return types.isPromise(value) ? (value as Promise<Early>).then(next) : next(value);
}

/** The output of a schema. @throws {TransactionError} with code `invalidArgument` and the schema's `issues`. */
export function outputOf(result: SchemaResult<unknown>, subject = 'value'): unknown {
  const { issues } = result;
  if (issues === undefined) return result.value;
  const lines = issues
    .slice(0, 5)
    .map((issue) => `${subject}${pathOf(stepsOf(issue))}: ${withoutInput(issue.message)}`);
  throw new TransactionError('invalidArgument', lines.join('; '), { issues });
}

/** A schema's message without the quoted value, which valibot, ArkType, yup, Joi and zod 3 add. A type, as in `received number`, stays. */
function withoutInput(message: string): string {
  return String(message)
    .replace(/(:|,| but) received (["'\d-]|true$|false$).*/is, '')
    .replace(/(, but the final value was|\. The validated value was| for value): `.*/s, '')
    .replace(/ with value .*(?= (fails to match|matches) the )/s, '')
    .replace(/ \(was (?!missing\)|an? \w+\)).*/s, '')
    .replace(/ ?\(["\d{[-].*\)(?= must be)/s, '');
}

/** The path of the part that an issue is about. */
export function stepsOf({ path = [] }: SchemaIssue): readonly PropertyKey[] {
  return path.map((step) => (typeof step === 'object' ? step.key : step));
}
