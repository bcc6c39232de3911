import type { Mutant } from '../mutant.ts';

const step = 'mvcc/committer/transaction-commit';
const commit = 'txn-client/transaction/patch-commit';

/** Bugs of patches, at the leader and under locks. */
export const patchMutants: readonly Mutant[] = [
  {
    id: 'patch-counted-twice',
    description: 'a leader does not look for the commit of an earlier copy of a request with patches',
    profile: 'scenes',
    edits: [{ module: step, find: 'this.#commitAmong(own, round)', replace: 'undefined' }],
  },
  {
    id: 'patch-misses-its-step',
    description: 'a patch is applied to the value from before its round',
    profile: 'everything',
    edits: [
      {
        module: step,
        find: 'const before = records.stored',
        replace: 'const before = round.scope.records(key, records.name).stored',
      },
    ],
  },
  {
    id: 'patch-beyond-its-bound',
    description: 'a leader applies the patch of a transaction without its bounds',
    profile: 'scenes',
    edits: [{ module: step, find: 'patchStored(value, patch)', replace: 'patchStored(value, patch, false)' }],
  },
  {
    id: 'patch-leaves-its-row',
    description: 'a leader keeps the rows of the value that a patch has replaced',
    profile: 'scenes',
    edits: [{ module: step, find: 'plan(records, records.stored?.value,', replace: 'plan(records, undefined,' }],
  },
  {
    id: 'patch-of-a-former-writer',
    description: 'a client names the schema version of a patch as release 0.8 does, so that a leader refuses it',
    profile: 'everything',
    edits: [
      {
        module: 'collection/indexes/index-maintainer',
        find: 'isWhole ? namedVersionOf(kept.schemaVersion, kept.indexes)',
        replace: 'isWhole ? kept.schemaVersion',
      },
    ],
  },
  {
    id: 'patch-with-unchecked-reads',
    description: 'a leader commits a serializable transaction with patches whatever has become of its reads',
    profile: 'scenes',
    edits: [
      {
        module: step,
        find: 'this.#check?.verdict(round)',
        replace: 'this.#hasPatches ? undefined : this.#check?.verdict(round)',
      },
    ],
  },
  {
    id: 'patch-slips-into-a-snapshot',
    description: 'readers do not wait for a round whose timestamps are on their way',
    profile: 'scenes',
    edits: [
      { module: 'mvcc/committer/step-timestamps', find: 'held.visibleFrom = 1n;', replace: '' },
      { module: 'mvcc/committer/committer', find: 'return this.#earliestCommit;', replace: 'return 0n;' },
    ],
  },
  {
    id: 'patch-under-locks-conflicts',
    description: 'a transaction whose patched key lies in another region loses a run to an earlier patch',
    profile: 'scenes',
    edits: [{ module: commit, find: 'takesNewest: true,', replace: '' }],
  },
  {
    id: 'patched-rows-from-the-snapshot',
    description: 'the rows of an entry that is patched under a lock are worked out from the snapshot',
    profile: 'scenes',
    edits: [{ module: commit, find: 'this.#applied === undefined', replace: 'true' }],
  },
  {
    id: 'commit-waits-for-its-own-lock',
    description: 'a commit that has learned of an index reads a key which it has prewritten, and waits for that lock',
    profile: 'scenes',
    edits: [{ module: 'txn-client/read/snapshot-reader', find: 'this.#ownLocks = own;', replace: '' }],
  },
  {
    id: 'lost-refusal-taken-for-conflict',
    description: 'a transaction that cannot run again is undone if the refusal that tells of an index was lost once',
    profile: 'scenes',
    edits: [
      {
        module: 'txn-client/commit/committer',
        find: '!this.#plan.givesWay && asksForAnotherTry(error)',
        replace: 'false',
      },
    ],
  },
];
