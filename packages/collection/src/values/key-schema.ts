import { isDeepStrictEqual } from 'node:util';
import { invalid, shown } from '../call-options.ts';
import type { TupleKey } from './tuple-key.ts';
import { outputOf, runSchema, type ValueSchema } from './value-schema.ts';

/**
 * Checks a whole key. The schema may not convert it, since bounds pass no schema and would miss the converted key. Nor may the schema be
 * asynchronous, since the calls of a transaction take effect in the order in which they are made.
 *
 * @throws {TransactionError} with code `invalidArgument`, and with the schema's `issues` if it has any.
 */
export function checkKey(schema: ValueSchema, field: string, key: TupleKey): void {
  const result = runSchema(schema, [...key]);
  if ('then' in result) {
    // Nobody waits for the verdict.
    result.catch(() => {});
    throw invalid(`${field}: the schema of keys is asynchronous or has thrown; it has to give its result at once`);
  }
  const output = outputOf(result, field);
  if (!isDeepStrictEqual(output, [...key])) {
    const advice = 'it may only check keys, so convert them before the call';
    throw invalid(`${field}: the schema of keys turns ${shown(key)} into ${shown(output)}; ${advice}`);
  }
}
