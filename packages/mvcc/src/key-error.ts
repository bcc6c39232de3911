import { kvrpcpb } from '@flotilla/protocol';
import { snapshotTooOld } from '@flotilla/txn-format';
import type { Lock } from './records/lock-record.ts';

/** An answer reports up to this many keys that are in the way. The client deals with them, and then asks again. */
export const maxKeyErrors = 256;

/** No key is this long. Earlier versions stored locks with longer primary keys. */
const maxToldPrimaryBytes = 16 * 1024;

/** A lock as clients are told of it. The primary key is a copy, so that an answer does not keep the whole record in memory. */
export function lockInfoOf(key: Uint8Array, { primary, start, ttl }: Lock): kvrpcpb.LockInfo {
  const primaryLock = Buffer.from(primary.subarray(0, maxToldPrimaryBytes));
  return kvrpcpb.LockInfo.create({ key, primaryLock, lockVersion: start, lockTtl: ttl });
}

/** The key is locked by another transaction. */
export function lockedError(key: Uint8Array, lock: Lock): kvrpcpb.KeyError {
  return kvrpcpb.KeyError.create({ locked: lockInfoOf(key, lock) });
}

/** Another transaction goes first on a key. */
export function takenError(key: Uint8Array): kvrpcpb.KeyError {
  return kvrpcpb.KeyError.create({ takenKey: key });
}

/** The bytes of a pair in an answer, roughly. */
export function bytesOfPair({ error, key, value }: Pick<kvrpcpb.KvPair, 'error' | 'key' | 'value'>): number {
  return key.length + value.length + (error?.locked === undefined ? 0 : key.length + error.locked.primaryLock.length);
}

/** Another transaction was first; `conflictTs` is its commit, or one's own start when this transaction was rolled back. */
export function conflictError(
  key: Uint8Array,
  primary: Uint8Array,
  startTs: bigint,
  conflictTs: bigint,
): kvrpcpb.KeyError {
  return kvrpcpb.KeyError.create({ conflict: { key, primary, startTs, conflictTs } });
}

/** The transaction is rolled back, or its lock is lost: it may be run again. */
export function retryableError(retryable: string): kvrpcpb.KeyError {
  return kvrpcpb.KeyError.create({ retryable });
}

/** Refused for good. */
export function abortError(abort: string): kvrpcpb.KeyError {
  return kvrpcpb.KeyError.create({ abort });
}

/** The versions that the request needs lie before the safe point, and may have been collected. */
export function collectedError(timestamp: bigint, safePoint: bigint): kvrpcpb.KeyError {
  return abortError(`${snapshotTooOld}: ${timestamp} is before ${safePoint}, up to which versions are collected`);
}
