import type { ClientTransaction } from '../client/transaction.ts';
import { checkOptions, invalid, shown } from './call-options.ts';
import type { BatchWrite } from './collection-calls.ts';
import type { CollectionShape } from './collection-shape.ts';
import { ConditionError } from './condition-error.ts';
import { formatVersion, parseVersion } from './version.ts';

/** A write of a batch as it is stored. */
export interface StoredWrite {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
  readonly ifVersion: string | null | undefined;
}

const fieldsOf = {
  put: { type: true, key: true, value: true, ttlMs: true, ifVersion: true },
  delete: { type: true, key: true, ifVersion: true },
} as const;

/** Checks and copies a batch at once. An error names the position of its write. */
export function storedWrites<Value, Key>(
  shape: CollectionShape<Value, Key>,
  writes: readonly BatchWrite<Value, Key>[],
): Promise<StoredWrite[]> {
  if (!Array.isArray(writes)) throw invalid(`batch: expected an array of writes, got ${shown(writes)}`);
  const store = async (write: BatchWrite<Value, Key>, at: number): Promise<StoredWrite> => {
    try {
      if (write?.type !== 'put' && write?.type !== 'delete')
        throw invalid(`expected a write whose type is 'put' or 'delete', got ${shown(write)}`);
      checkOptions(write.type, write, fieldsOf[write.type]);
      const { ifVersion } = write;
      if (ifVersion !== undefined && ifVersion !== null) parseVersion('ifVersion', ifVersion);
      const key = shape.storedKey(write.key);
      return {
        key,
        ifVersion,
        value: write.type === 'put' ? await shape.storedValue(write.value, write.ttlMs) : undefined,
      };
    } catch (error) {
      throw invalid(`batch[${at}]: ${(error as Error).message}`);
    }
  };
  return Promise.all(Array.from(writes, store));
}

/** Puts a batch into a transaction. Each condition's key is also written, so that the commit fails if the key has changed since. */
export async function applyBatch<Value, Key>(
  tx: ClientTransaction<unknown>,
  shape: CollectionShape<Value, Key>,
  writes: readonly StoredWrite[],
): Promise<void> {
  const conditions = writes.filter(({ ifVersion }) => ifVersion !== undefined);
  const found = conditions.length === 0 ? [] : await tx.readStored(conditions.map(({ key }) => key));
  for (const [at, { ifVersion = null, key }] of conditions.entries()) {
    const pair = found[at];
    const version = pair === undefined ? null : formatVersion(pair.commitTs ?? 0n, pair.startTs ?? 0n);
    if (version !== ifVersion) throw new ConditionError(shape.describe(key), ifVersion, pair && shape.entryOf(pair));
  }
  for (const { key, value } of writes) tx.writeStored(key, value);
}
