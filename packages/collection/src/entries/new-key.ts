import { nextUuid, type Runtime, uuidText } from '@flotilla/runtime';
import { TransactionError } from '@flotilla/txn-client';
import { invalid, shown } from '../call-options.ts';
import type { CollectionShape } from './collection-shape.ts';
import type { ExpiryOptions } from './write-expiry.ts';

/** The expiry of an entry that is added. */
export type AddOptions = Pick<ExpiryOptions, 'ttlMs' | 'expiresAt'>;

/** The names of `AddOptions`. */
export const addOptions = { ttlMs: true, expiresAt: true } as const;

/** The key of an entry that is added: a UUIDv7, as text or as bytes. @throws {TransactionError} with code `invalidArgument` for tuples. */
export function newKey<Value, Key>({ keyKind, name }: CollectionShape<Value, Key>, runtime: Runtime): Key {
  if (keyKind === 'tuple') {
    throw invalid(`add: makes keys of text or bytes, and those of collection ${shown(name)} are tuples; use put`);
  }
  const uuid = nextUuid(runtime);
  return (keyKind === 'text' ? uuidText(uuid) : uuid) as Key;
}

/** The error of an `add` that has failed. After an unknown outcome it has the key, without which the caller could not look for the entry. */
export function failureOfAdd(error: unknown, key: string | Uint8Array): unknown {
  if (!(error instanceof TransactionError) || error.code !== 'outcomeUnknown') return error;
  const text = `add of key ${shown(key)}: ${error.message}`;
  return new TransactionError('outcomeUnknown', text, { cause: error, key: Buffer.from(key) });
}
