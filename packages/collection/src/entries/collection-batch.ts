import { types } from 'node:util';
import {
  type BytePair,
  checkedIterable,
  checkWriteSize,
  type EntryAccess,
  type Many,
  readInParts,
  type TransactionConfig,
  TransactionError,
  WriteBuffer,
} from '@flotilla/txn-client';
import { checkOptions, invalid, shown } from '../call-options.ts';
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

/** Checks and copies a batch at once, and no further than a transaction's limits allow. An error names the position of its write. */
export function storedWrites<Value, Key>(
  shape: CollectionShape<Value, Key>,
  writes: Many<BatchWrite<unknown, Key>>,
  limits: TransactionConfig,
): Promise<StoredWrite[]> {
  const count = counterWithin(limits);
  const stored: (StoredWrite | Promise<StoredWrite>)[] = [];
  let isLate = false;
  let at: number | undefined;
  try {
    for (const write of checkedIterable('batch', writes)) {
      const position = stored.length;
      at = position;
      const one = storedWrite(shape, write);
      isLate ||= types.isPromise(one);
      stored.push(types.isPromise(one) ? one.then(count).catch((error) => refusalAt(position, error)) : count(one));
      at = undefined;
    }
  } catch (error) {
    // What the iterable itself throws belongs to no write.
    const refusal = at === undefined ? Promise.reject(error) : refusalAt(at, error as TransactionError);
    return Promise.all([...stored.filter(types.isPromise), refusal]) as Promise<never>;
  }
  return isLate ? Promise.all(stored) : Promise.resolve(stored as StoredWrite[]);
}

/** Checks each write against a transaction's limits. A key counts once, which matters only to a batch that would otherwise be too large. */
function counterWithin(limits: TransactionConfig): (write: StoredWrite) => StoredWrite {
  const distinct = new WriteBuffer(limits);
  const uncounted: StoredWrite[] = [];
  let [keys, bytes] = [0, 0];
  return (write) => {
    checkWriteSize(write.key, write.value, limits);
    uncounted.push(write);
    keys += 1;
    bytes += write.key.length + (write.value?.length ?? 0);
    if (keys > limits.maxTransactionKeys || bytes > limits.maxTransactionBytes)
      for (const { key, value } of uncounted.splice(0)) distinct.set(key, value);
    return write;
  };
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
  if (write.type === 'delete') {
    shape.forgetRead(key);
    return { key, ifVersion, value: undefined, keepsExpiry: false };
  }
  const expiry = expiryOfWrite('put', write);
  const value = shape.storedValue(key, write.value, expiry);
  const withValue = (bytes: Uint8Array) => ({ key, ifVersion, value: bytes, keepsExpiry: expiry.keeps });
  return types.isPromise(value) ? value.then(withValue) : withValue(value);
}

function refusalAt(at: number, error: TransactionError): Promise<never> {
  const { cause, code, issues, message } = error;
  if (code === 'transactionTooLarge') return Promise.reject(error);
  return Promise.reject(new TransactionError('invalidArgument', `batch[${at}]: ${message}`, { cause, issues }));
}

/** Puts a batch into a transaction. Each condition's key is also written, so that the commit fails if the key has changed since. */
export async function applyBatch<Value, Key>(
  tx: EntryAccess,
  shape: CollectionShape<Value, Key>,
  writes: readonly StoredWrite[],
): Promise<void> {
  const conditions = writes.filter(({ ifVersion }) => ifVersion !== undefined);
  if (conditions.length > 0) {
    const reader = await tx.reader();
    for await (const [{ ifVersion = null, key }, pair] of readInParts(conditions, (keys) => reader.readPairs(keys)))
      checkCondition(shape, key, ifVersion, pair);
  }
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
  tx.write(key, kept, undefined, types.isPromise(value) ? undefined : value);
}
