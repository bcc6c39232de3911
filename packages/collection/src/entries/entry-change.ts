// The writes that depend on the entry as it is. A collection and a transaction run the same changes, each in its own way.

import { types } from 'node:util';
import { type BytePair, TransactionError, type WrittenValue } from '@flotilla/txn-client';
import { incremented } from '@flotilla/txn-format';
import { invalid, shown, shownKind } from '../call-options.ts';
import { elementsOf, isRecord } from '../values/value-parts.ts';
import type { Home } from './collection-home.ts';
import type { CollectionShape } from './collection-shape.ts';
import { type Increment, placeOf, refusalError } from './increment-bounds.ts';
import { runAsClosure } from './running-closures.ts';
import { type WriteExpiry, withExpiry } from './write-expiry.ts';

/**
 * What the function of `update` or `rewrite` returns to delete the entry. All copies of the package have the same symbol. Its type is branded,
 * because the compiler widens a unique symbol that an async function returns.
 */
export const deleteEntry = Symbol.for('flotilla.deleteEntry') as symbol & { readonly '~deletesEntry': true };

/** What `update` resolves with after its function has returned `Next`. */
export type Updated<Next> = Next extends symbol ? undefined : Next;

/** Makes a key's next stored value from its present entry; `undefined` deletes the key. It may be called several times. */
export type EntryChange = (present: BytePair | undefined) => Promise<Uint8Array | undefined> | Uint8Array | undefined;

/**
 * The change of `update`. `guarded` is the database whose writes are refused inside `change`; a transaction has its own guard, and gives none.
 *
 * @throws {TransactionError} with code `invalidArgument` for what is no function.
 */
export function updating<Value, Key>(
  shape: CollectionShape<Value, Key>,
  key: Uint8Array,
  change: (value: Value | undefined) => unknown,
  expiry: WriteExpiry,
  guarded?: Home,
): EntryChange {
  if (typeof change !== 'function') throw invalid(`update: expected a function, got ${shown(change)}`);
  return async (present) => {
    const given = present && shape.decode(key, present.value);
    const next = await (guarded ? runAsClosure(guarded, 'update', () => change(given)) : change(given));
    if (next === deleteEntry || (next === undefined && present === undefined)) return undefined;
    if (next === undefined) {
      const advice = "return the new value, or deleteEntry (which 'flotilla' exports) to delete the entry";
      throw invalid(`update of ${shape.describe(key)}: the function has returned undefined; ${advice}`);
    }
    checkStillObject('update', shape, key, given, next);
    const content = await shape.revisedContent(next, { call: 'update', key, stored: present?.value });
    return withExpiry(content, expiry, present?.value);
  };
}

/**
 * An object may become only an object, and an array, a Map or a Set no primitive, as they would by `(user) => user.n++`. Where there is a
 * schema, that decides.
 */
export function checkStillObject<Value, Key>(
  call: 'update' | 'rewrite',
  shape: CollectionShape<Value, Key>,
  key: Uint8Array,
  given: unknown,
  next: unknown,
): void {
  if (shape.hasSchema) return;
  const isPrimitive = typeof next !== 'object' || next === null;
  if (isRecord(given) ? isRecord(next) : !isPrimitive || elementsOf(given) === undefined) return;
  const cause = `the function has returned ${isPrimitive || Array.isArray(next) ? shownKind(next) : 'a built-in such as a Date'} in the place of an object`;
  const unchanged = call === 'rewrite' ? ', or undefined to leave the entry as it is' : '';
  const advice = `return the whole value, as in (old) => ({ ...old, n: old.n + 1 })${unchanged}. A value of another type needs put, or a schema that accepts it`;
  throw invalid(`${call} of ${shape.describe(key)}: ${cause}; ${advice}`);
}

/** The change of `increment`, by the rules that a leader has for it. */
export function incrementing<Value, Key>(
  shape: CollectionShape<Value, Key>,
  key: Uint8Array,
  { bounds, by }: Increment,
  expiry: WriteExpiry,
): EntryChange {
  return async (present) => {
    const before = present && (shape.numberIn(present.key, present.value) ?? null);
    const { refusal, value: sum } = incremented(before, by, bounds);
    if (refusal !== undefined) throw refusalError('increment', placeOf(shape, key), refusal);
    const content = shape.hasPlainNumbers
      ? String(sum)
      : await shape.revisedContent(sum, { call: 'update', key, stored: present?.value });
    return withExpiry(content, expiry, present?.value);
  };
}

/** What a program's schema has thrown, as a refusal of the value. A commit would take any other error for a failure of the cluster. */
export function throwAsRefusal(cause: unknown): never {
  if (cause instanceof TransactionError) throw cause;
  throw new TransactionError('invalidArgument', Error.isError(cause) ? cause.message : String(cause), { cause });
}

/** Throws an error again, as one that names the call and its entry. */
export function rethrowFor(subject: string, error: unknown): never {
  if (!(error instanceof TransactionError)) throw error;
  const { cause, code, issues, message } = error;
  throw new TransactionError(code, `${subject}: ${message}`, { cause, issues });
}

/** What a `put` stores under a key that is absent. */
export function valueIfAbsent(value: WrittenValue): Uint8Array {
  return types.isUint8Array(value) ? value : value.ifAbsent;
}
