import { types } from 'node:util';
import {
  type BufferedWrite,
  type BytePair,
  checkedIterable,
  checkWriteSize,
  type EntryAccess,
  KeyTable,
  type Many,
  readInParts,
  type TransactionConfig,
  TransactionError,
  type WrittenValue,
} from '@flotilla/txn-client';
import { checkOptions, invalid, shown } from '../call-options.ts';
import { andThen } from '../values/value-schema.ts';
import type { BatchWrite } from './batch-write.ts';
import type { CollectionShape } from './collection-shape.ts';
import { ConditionError } from './condition-error.ts';
import { valueIfAbsent } from './entry-change.ts';
import { formatVersion, parseVersion } from './version.ts';
import { expiryOfWrite, expiryOptions } from './write-expiry.ts';

/** A write of a batch as it is stored. */
export interface StoredWrite {
  readonly key: Uint8Array;
  readonly value: WrittenValue | undefined;
  readonly ifVersion: string | null | undefined;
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
  const distinct = new KeyTable(limits);
  const uncounted: BufferedWrite[] = [];
  let [keys, bytes] = [0, 0];
  return (write) => {
    const value = write.value && valueIfAbsent(write.value);
    checkWriteSize(write.key, value, limits);
    uncounted.push({ key: write.key, value });
    keys += 1;
    bytes += write.key.length + (value?.length ?? 0);
    if (keys > limits.maxTransactionKeys || bytes > limits.maxTransactionBytes)
      for (const one of uncounted.splice(0)) distinct.set(one.key, one.value);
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
  if (write.type === 'delete') return { key, ifVersion, value: undefined };
  return andThen(shape.storedValue(write.value, expiryOfWrite('put', write)), (value) => ({ key, ifVersion, value }));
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
  for (const { key, value } of writes) tx.write(key, value);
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
