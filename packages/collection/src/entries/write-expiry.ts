import { types } from 'node:util';
import { asDate, type Milliseconds, type TemporalInstant } from '@flotilla/runtime';
import { entryValue, storedValue, withContent } from '@flotilla/txn-format';
import { checkedTtl, invalid, shown } from '../call-options.ts';

/** An expiry for a write. */
export interface ExpiryOptions {
  /** The key expires this long after the write. */
  readonly ttlMs?: Milliseconds | undefined;
  /** The key expires at this time, given as a `Date`, an `Instant` or Unix time in milliseconds. A time that has passed removes the key. */
  readonly expiresAt?: Date | TemporalInstant | number | undefined;
  /** The key keeps the expiry that it has. */
  readonly keepTtl?: boolean | undefined;
}

/** The names of `ExpiryOptions`. */
export const expiryOptions = { ttlMs: true, expiresAt: true, keepTtl: true } as const;

/** What a write does to the expiry of its key. */
export interface WriteExpiry {
  /** Whether a key that exists keeps its expiry. Any other key gets one of the two times, or none. */
  readonly keeps: boolean;
  readonly ttlMs?: number | undefined;
  readonly atMs?: number | undefined;
}

const none: WriteExpiry = { keeps: false };
/** As milliseconds this is a time in 1973, and as seconds one beyond the year 5000. */
export const leastUnixMs = 1e11;

/**
 * Unless told otherwise, `put` clears an expiry and `update` keeps it. `increment` keeps it even beside a time, which is for a new key.
 *
 * @throws {TransactionError} with code `invalidArgument`.
 */
export function expiryOfWrite(call: 'put' | 'update' | 'increment', options: ExpiryOptions | undefined): WriteExpiry {
  if (options === undefined && call === 'put') return none;
  const { expiresAt, keepTtl, ttlMs } = options ?? {};
  if (keepTtl !== undefined && typeof keepTtl !== 'boolean') {
    throw invalid(`keepTtl: must be true or false, got ${shown(keepTtl)}`);
  }
  if (ttlMs !== undefined && expiresAt !== undefined) throw invalid('expiresAt: cannot be combined with ttlMs');
  const hasTime = ttlMs !== undefined || expiresAt !== undefined;
  if (keepTtl === true && hasTime && call !== 'increment') {
    throw invalid(`keepTtl: cannot be combined with ${ttlMs === undefined ? 'expiresAt' : 'ttlMs'}`);
  }
  return {
    keeps: keepTtl ?? (call === 'increment' || (call === 'update' && !hasTime)),
    ttlMs: ttlMs === undefined ? undefined : checkedTtl(ttlMs),
    atMs: expiresAt === undefined ? undefined : checkedTime(asDate(expiresAt)),
  };
}

/** A value as it is sent. `present` is the key's value before the write, which matters only to an expiry that is kept. */
export function withExpiry(content: string | Uint8Array, expiry: WriteExpiry, present?: Uint8Array): Uint8Array {
  if (expiry.keeps && present !== undefined) return withContent(present, content);
  return expiry.atMs === undefined ? entryValue(content, expiry.ttlMs) : storedValue(content, expiry.atMs);
}

function checkedTime(time: unknown): number {
  const ms = types.isDate(time) || typeof time === 'number' ? new Date(time).getTime() : Number.NaN;
  // A time before 1970 has passed like any other.
  if (typeof time === 'number' ? ms >= leastUnixMs : !Number.isNaN(ms)) return Math.max(1, ms);
  throw invalid(`expiresAt: must be a valid Date, or Unix time in milliseconds (not seconds), got ${shown(time)}`);
}
