import { types } from 'node:util';
import type { BytePair, EntryAccess } from '@flotilla/txn-client';
import { TransactionError } from '@flotilla/txn-client';
import { checkOptions, invalid, shown, shownKind } from '../call-options.ts';
import type { BatchWrite } from './batch-write.ts';
import type { CollectionShape } from './collection-shape.ts';
import { ConditionError } from './condition-error.ts';
import { keepingExpiry } from './entry-change.ts';
import { formatVersion, parseVersion } from './version.ts';
import { expiryOfWrite, expiryOptions } from './write-expiry.ts';

/** A write of a batch as it is stored. */
export interface StoredWrite {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
  readonly ifVersion: string | null | undefined;
  readonly keepsExpiry: boolean;
}

const fieldsOf = {
  put: { type: true, key: true, value: true, ...expiryOptions, ifVersion: true },
  delete: { type: true, key: true, ifVersion: true },
} as const;

/** Checks and copies a batch at once. An error names the position of its write. */
export function storedWrites<Value, Key>(
  shape: CollectionShape<Value, Key>,
  writes: readonly BatchWrite<unknown, Key>[],
): Promise<StoredWrite[]> {
  if (!Array.isArray(writes)) throw invalid(`batch: expected an array of writes, got ${shownKind(writes)}`);
  let isLate = false;
  const stored = Array.from(writes, (write, at) => {
    try {
      const one = storedWrite(shape, write);
      if (!types.isPromise(one)) return one;
      isLate = true;
      return one.catch((error: TransactionError) => refusalAt(at, error));
    } catch (error) {
      isLate = true;
      return refusalAt(at, error as TransactionError);
    }
  });
  return isLate ? Promise.all(stored) : Promise.resolve(stored as StoredWrite[]);
}

/** Only an asynchronous schema gives a promise. */
function storedWrite<Value, Key>(
  shape: CollectionShape<Value, Key>,
  write: BatchWrite<unknown, Key>,
): StoredWrite | Promise<StoredWrite> {
  if (write?.type !== 'put' && write?.type !== 'delete')
    throw invalid(
      `expected a write whose type is 'put' or 'delete', got the type ${shown((write as { type?: unknown } | undefined)?.type)}`,
    );
  checkOptions(write.type, write, fieldsOf[write.type]);
  const { ifVersion } = write;
  if (ifVersion !== undefined && ifVersion !== null) parseVersion('ifVersion', ifVersion);
  const key = shape.storedKey(write.key);
  if (write.type === 'delete') return { key, ifVersion, value: undefined, keepsExpiry: false };
  const expiry = expiryOfWrite('put', write);
  const value = shape.storedValue(write.value, expiry);
  const withValue = (bytes: Uint8Array) => ({ key, ifVersion, value: bytes, keepsExpiry: expiry.keeps });
  return types.isPromise(value) ? value.then(withValue) : withValue(value);
}

function refusalAt(at: number, { cause, issues, message }: TransactionError): Promise<never> {
  return Promise.reject(new TransactionError('invalidArgument', `batch[${at}]: ${message}`, { cause, issues }));
}

/** Puts a batch into a transaction. Each condition's key is also written, so that the commit fails if the key has changed since. */
export async function applyBatch<Value, Key>(
  tx: EntryAccess,
  shape: CollectionShape<Value, Key>,
  writes: readonly StoredWrite[],
): Promise<void> {
  const conditions = writes.filter(({ ifVersion }) => ifVersion !== undefined);
  const found = conditions.length === 0 ? [] : await (await tx.reader()).readPairs(conditions.map(({ key }) => key));
  for (const [at, { ifVersion = null, key }] of conditions.entries()) checkCondition(shape, key, ifVersion, found[at]);
  for (const { keepsExpiry, key, value } of writes) {
    if (keepsExpiry && value !== undefined) writeKeepingExpiry(tx, key, value);
    else tx.write(key, value);
  }
}

/** @throws {ConditionError} unless the present entry has the version, or is absent for `null`. */
export function checkCondition<Value, Key>(
  shape: CollectionShape<Value, Key>,
  key: Uint8Array,
  ifVersion: string | null,
  pair: BytePair | undefined,
): void {
  const version = pair === undefined ? null : formatVersion(pair.commitTs ?? 0n, pair.startTs ?? 0n);
  if (version !== ifVersion) throw new ConditionError(shape.describe(key), ifVersion, pair && shape.entryOf(pair));
}

/** Writes a value with the expiry that its key has after the transaction's earlier writes. */
export function writeKeepingExpiry(tx: EntryAccess, key: Uint8Array, value: Uint8Array | Promise<Uint8Array>): void {
  const read = async () => (await tx.reader([key])).readPairs([key]);
  const kept = Promise.all([value, read()]).then(([bytes, [present]]) => keepingExpiry(bytes, present));
  // A transaction that has ended refuses the write, and nobody waits for its value.
  kept.catch(() => {});
  tx.write(key, kept);
}
