// The one rule for every commit timestamp that a store computes, of single writes and of prewrites alike:
//
//   A commit is one above the latest timestamp of the scheduler that concerns the write.
//
// The lower bound keeps a commit out of the snapshots that were read without it, and a key's versions in order. The upper bound puts the
// commit into every snapshot that begins after the acknowledgement: the scheduler's next timestamp may be only one above its last, as it
// is while its millisecond stands still. A commit is itself no timestamp of the scheduler, so no commit is ever computed from another.
import { assert } from '@flotilla/runtime';
import { laterOf } from '@flotilla/txn-format';

/** What a commit timestamp is computed from. */
export interface CommitBounds {
  /** The latest timestamp that the scheduler has given out for the write: its start, or one that was fetched after its call. */
  readonly givenOut: bigint;
  /** No key of the write was read at a later timestamp. The scheduler has given this one out too, or a later one. */
  readonly readUpTo: bigint;
  /** The newest commit of the write's keys; 0 if they have none. */
  readonly newestCommit: bigint;
}

/** The commit timestamp of a write; `undefined` if one of its keys has a commit that late already, so that the write needs a later timestamp. */
export function commitTimestampOf({ givenOut, newestCommit, readUpTo }: CommitBounds): bigint | undefined {
  const latest = laterOf(givenOut, readUpTo);
  if (newestCommit > latest) return undefined;
  const commit = latest + 1n;
  assert(
    commit > givenOut && commit > readUpTo && commit > newestCommit,
    'a commit is later than its start, than every read of its keys, and than their newest commit',
  );
  assert(
    commit <= givenOut + 1n || commit <= readUpTo + 1n,
    'a commit is at most one above a timestamp of the scheduler',
  );
  return commit;
}
