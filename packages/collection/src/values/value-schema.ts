import { type SchemaIssue, TransactionError } from '@flotilla/txn-client';
import { pathOf } from './value-flaw.ts';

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

/** Whether something follows Standard Schema. */
export function isSchema(given: unknown): given is ValueSchema {
  return typeof (given as Partial<ValueSchema> | null | undefined)?.['~standard']?.validate === 'function';
}

/** The output of a schema. @throws {TransactionError} with code `invalidArgument` and the schema's `issues`. */
export function outputOf(result: SchemaResult<unknown>, hint = '', subject = 'value'): unknown {
  const { issues } = result;
  if (issues === undefined) return result.value;
  const lines = issues
    .slice(0, 5)
    .map((issue) => `${subject}${pathOf(stepsOf(issue))}: ${withoutInput(issue.message)}`);
  throw new TransactionError('invalidArgument', lines.join('; ') + hint, { issues });
}

/** A schema's message without the quoted value, which valibot, ArkType and zod 3 add. A type, as in `received number`, stays. */
function withoutInput(message: string): string {
  return String(message)
    .replace(/(:|,| but) received (["'\d-]|true$|false$).*/is, '')
    .replace(/ \(was (?!missing\)|an? \w+\)).*/s, '')
    .replace(/ ?\(["\d{[-].*\)(?= must be)/s, '');
}

/** The path of the part that an issue is about. */
export function stepsOf({ path = [] }: SchemaIssue): readonly PropertyKey[] {
  return path.map((step) => (typeof step === 'object' ? step.key : step));
}
