// The `validate` of zod 4 first tries each value synchronously. That attempt drops the promise of an asynchronous transform in an object, and
// its rejection ends the process. `safeParseAsync` drops none, but always returns a promise, while keys and a transaction's `put` are checked
// at once. The parse behind it, `_zod.run`, returns a promise only if it has met one.

import type { SchemaIssue } from '@flotilla/txn-client';

type Result = { readonly value: unknown; readonly issues?: undefined } | { readonly issues: readonly SchemaIssue[] };

interface Payload {
  readonly value: unknown;
  readonly issues: readonly unknown[];
}

interface ZodSchema {
  readonly '~standard': { readonly validate: (value: unknown) => Result | Promise<Result> };
  readonly _zod: { run(payload: Payload, context: { async: true }): Payload | Promise<Payload> };
  safeParseAsync(value: unknown): Promise<{ data?: unknown; error?: { issues: readonly SchemaIssue[] } }>;
}

/** Whether a schema is one of `zod` or `zod/mini`, from version 4 on. */
export function isZodSchema(schema: object): schema is ZodSchema {
  return '_zod' in schema && 'safeParseAsync' in schema;
}

/** As the schema's `validate`. A value that fails is parsed again by a public call, which words the issues. */
export function runZodSchema(schema: ZodSchema, value: unknown): Result | Promise<Result> {
  let parsed: Payload | Promise<Payload>;
  try {
    parsed = schema._zod.run({ value, issues: [] }, { async: true });
  } catch (error) {
    return Promise.reject(error);
  }
  if (!('then' in parsed))
    return parsed.issues.length === 0 ? { value: parsed.value } : schema['~standard'].validate(value);
  return parsed.then(async (late) => {
    if (late.issues.length === 0) return { value: late.value };
    const { data, error } = await schema.safeParseAsync(value);
    return error === undefined ? { value: data } : { issues: error.issues };
  });
}
