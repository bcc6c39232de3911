import { kvrpcpb } from '@flotilla/protocol';
import { snapshotTooOld } from '../timestamp.ts';
import type { Lock } from './records/lock-record.ts';

/** The key is locked by another transaction. */
export function lockedError(key: Uint8Array, { primary, start, ttl }: Lock): kvrpcpb.KeyError {
  const locked = kvrpcpb.LockInfo.create({ key, primaryLock: primary, lockVersion: start, lockTtl: ttl });
  return kvrpcpb.KeyError.create({ locked });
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
