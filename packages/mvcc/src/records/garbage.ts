import { versionKeyOf } from '@flotilla/txn-format';
import type { RecordChange } from '../region-storage.ts';

/**
 * Work for the garbage collection, once the safe point has reached `due`.
 *
 * - `replaced`: the put or delete at `due` hides the version at `at`, which lies in the history and can go unread.
 * - `deleted`: as `replaced`, and the commit at `due` is a deletion, which goes too. All older versions must have gone before.
 * - `irregular`: the key's records up to the safe point have to be read, as after a rollback or a commit that only locked the key.
 */
export interface Garbage {
  readonly type: 'replaced' | 'deleted' | 'irregular';
  readonly clusterKey: Uint8Array;
  readonly due: bigint;
  readonly at: bigint;
  /** The timestamp under which the version's long value lies; 0 for none. */
  readonly valueAt: bigint;
  /** The version's link, if that may lead to a record of the former layout; else 0. */
  readonly previous: bigint;
}

/** Has the key's records read once the safe point has reached `due`. */
export function irregular(clusterKey: Uint8Array, due: bigint): Garbage {
  return { type: 'irregular', clusterKey, due, at: 0n, valueAt: 0n, previous: 0n };
}

/** A version that is to go, and where it lay when it was found. */
export interface DeadVersion extends Pick<Garbage, 'at' | 'valueAt'> {
  readonly location: 'head' | 'history' | 'write';
}

/** Deletes a version that is not in its key's head, or no longer. The value goes first, since only the version leads to it. */
export function deletionsOf(clusterKey: Uint8Array, { at, location, valueAt }: DeadVersion): RecordChange[] {
  const family = location === 'write' ? location : 'history';
  const write: RecordChange = { family, key: versionKeyOf(clusterKey, at), value: undefined };
  if (valueAt === 0n) return [write];
  return [{ family: 'default', key: versionKeyOf(clusterKey, valueAt), value: undefined }, write];
}
