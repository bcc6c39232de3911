// A schema describes the stored value: it gets the whole new value, and has to leave its own output unchanged. Otherwise a value that was read
// and written back would be converted twice.

import { TransactionError } from '@flotilla/txn-client';
import { pathOf } from './value-flaw.ts';
import { copyOf, differenceOf, type Path } from './value-parts.ts';
import { andThen, outputOf, runSchema, stepsOf, trySchema, type ValueSchema } from './value-schema.ts';

/** A value that a schema has accepted. */
export interface CheckedValue {
  readonly output: unknown;
  /** A copy of the value, if the output differs from it. */
  readonly given?: unknown;
}

/** The schemas that have left an output unchanged although the clock had ticked. */
const steadySchemas = new WeakSet<ValueSchema>();
/** A program that makes a schema for each write does not wait each time. */
let ticksLeft = 256;

/**
 * Only an asynchronous schema returns a promise. The caller may change its value as soon as the call has returned.
 *
 * @throws {TransactionError} with code `invalidArgument` if the schema refuses the value, or would change its output again.
 */
export function checkedValue(schema: ValueSchema, value: unknown): CheckedValue | Promise<CheckedValue> {
  // A schema may change its argument.
  const first = runSchema(schema, copyOf(value));
  const kept = 'then' in first ? copyOf(value) : value;
  return andThen(first, (result) => {
    const output = outputOf(result);
    if (differenceOf(kept, output) === undefined) return { output };
    const given = kept === value ? copyOf(value) : kept;
    const hasTicked = awaitTick(schema);
    return andThen(trySchema(schema, copyOf(output)), (second) => {
      if (second.issues !== undefined) {
        const named = second.issues.map(stepsOf).find((path) => path.length > 0);
        throw unsteady(named ?? differenceOf(output, given) ?? [], 'refuses', second.cause);
      }
      const changed = differenceOf(output, second.value);
      if (changed !== undefined) {
        // A schema that sets the time is refused at each write, and so waits each time.
        if (hasTicked) ticksLeft += 1;
        throw unsteady(changed, 'changes');
      }
      if (hasTicked) steadySchemas.add(schema);
      return { output, given };
    });
  });
}

/**
 * Two passes mostly fall into one millisecond, so a schema that sets the time would pass a program's tests and fail one write in a hundred.
 * The first check of a schema therefore lets a millisecond pass. It blocks, because a transaction's `put` throws at once.
 */
function awaitTick(schema: ValueSchema): boolean {
  if (ticksLeft === 0 || steadySchemas.has(schema)) return false;
  ticksLeft -= 1;
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
  return true;
}

function unsteady(path: Path, action: 'changes' | 'refuses', cause?: unknown): TransactionError {
  const rule = `the schema ${action} its own output here, and has to leave it unchanged`;
  const advice = 'convert the value, or set the time, before the write, and let the schema describe the stored value';
  const text = `value${pathOf(path)}: ${rule}; ${advice}`;
  return new TransactionError('invalidArgument', text, cause === undefined ? {} : { cause });
}
