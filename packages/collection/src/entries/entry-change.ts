// The writes that depend on the entry as it is. A collection and a transaction run the same changes, each in its own way.

import type { kvrpcpb } from '@flotilla/protocol';
import type { BytePair } from '@flotilla/txn-client';
import { contentOf } from '@flotilla/txn-format';
import { incremented } from '@flotilla/txn-format/internal';
import { invalid, shown } from '../call-options.ts';
import type { CollectionShape } from './collection-shape.ts';
import { refusalError } from './increment-bounds.ts';
import { type WriteExpiry, withExpiry } from './write-expiry.ts';

/** Makes a key's next stored value from its present entry; `undefined` deletes the key. It may be called several times. */
export type EntryChange = (present: BytePair | undefined) => Promise<Uint8Array | undefined> | Uint8Array | undefined;

/** The change of `update`. @throws {TransactionError} with code `invalidArgument` for what is no function. */
export function updating<Value, Key>(
  shape: CollectionShape<Value, Key>,
  change: (value: Value | undefined) => unknown,
  expiry: WriteExpiry,
): EntryChange {
  if (typeof change !== 'function') throw invalid(`update: expected a function, got ${shown(change)}`);
  return async (present) => {
    const read = () => present && shape.decode(present.key, present.value);
    const next = await change(read());
    if (next === undefined) return undefined;
    // Read again, because the function may have changed its argument.
    const content = await shape.revisedContent(next, present && read);
    return withExpiry(content, expiry, present?.value);
  };
}

/** The change of `increment`, by the rules that a leader has for it. */
export function incrementing<Value, Key>(
  shape: CollectionShape<Value, Key>,
  key: Uint8Array,
  by: number,
  bounds: kvrpcpb.SumBounds | undefined,
  expiry: WriteExpiry,
): EntryChange {
  return async (present) => {
    const before = present === undefined ? 0 : (shape.numberIn(present.key, present.value) ?? null);
    const { refusal, value: sum } = incremented(before, by, bounds);
    if (refusal !== undefined) throw refusalError('increment', shape.describe(key), refusal);
    const content = shape.hasPlainNumbers ? String(sum) : await shape.revisedContent(sum, () => before);
    return withExpiry(content, expiry, present?.value);
  };
}

/** A stored value with the expiry of the present entry, as `put` with `keepTtl` writes it. */
export function keepingExpiry(value: Uint8Array, present: BytePair | undefined): Uint8Array {
  return withExpiry(contentOf(value), { keeps: true }, present?.value);
}

/** @throws {TransactionError} with code `invalidArgument`. */
export function checkStep(by: number): void {
  if (!Number.isFinite(by)) throw invalid(`by: must be a finite number, got ${shown(by)}`);
}
