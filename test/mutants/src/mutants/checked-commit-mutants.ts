import type { Mutant } from '../mutant.ts';

const module = 'mvcc/committer/read-check';
const round = 'mvcc/committer/round';

/** Bugs of the round in which a leader checks a serializable transaction's reads and commits it. */
export const checkedCommitMutants: readonly Mutant[] = [
  {
    id: 'read-keys-unchecked',
    description: 'a leader commits without a look at the keys that were read',
    profile: 'scenes',
    edits: [{ module, find: '[...this.#keys, ...this.#noted]', replace: '[...this.#noted]' }],
  },
  {
    id: 'read-ranges-unchecked',
    description: 'a leader commits whatever its pass has found in the ranges that were read',
    profile: 'scenes',
    edits: [{ module, find: 'this.#found ??= await', replace: 'await' }],
  },
  {
    id: 'written-range-taken-for-untouched',
    description: 'a leader leaves out the pass of a range in which it remembers a commit',
    profile: 'scenes',
    edits: [{ module, find: 'recent.commits.anyAfter(start, names) === 0n', replace: 'true' }],
  },
  {
    id: 'forgotten-commits-taken-for-none',
    description: 'a leader leaves out the pass of a range although it does not remember all commits since the start',
    profile: 'scenes',
    edits: [{ module, find: '!remembers(this.#steps, view, start)', replace: 'false' }],
  },
  {
    id: 'locked-range-taken-for-untouched',
    description: 'a leader leaves out the pass of a range that has a lock or an entry that expires',
    profile: 'scenes',
    edits: [{ module, find: 'locked.mayHaveLockOrExpiryIn(names)', replace: 'false' }],
  },
  {
    id: 'extent-without-reads',
    description: 'the extent of a commit leaves its reads out, so that the scheduler never hears what a boundary costs',
    profile: 'scenes',
    edits: [{ module: 'txn-client/commit/prewriter', find: '[...written, ...read]', replace: 'written' }],
  },
  {
    id: 'phantom-behind-the-pass',
    description: 'a leader overlooks what is written into a range between its pass and its decision',
    profile: 'scenes',
    edits: [{ module, find: 'this.#noted.set(name, key);', replace: ';' }],
  },
  {
    id: 'pass-before-earlier-writes',
    description: 'a leader passes a range while a write that it has not noted is on its way there',
    profile: 'scenes',
    edits: [{ module, find: '.map((held) => held.released())', replace: '' }],
  },
  {
    id: 'check-before-earlier-writes',
    description: 'a leader checks the reads while an earlier commit to them is on its way',
    profile: 'scenes',
    edits: [{ module, find: 'if (writer !== undefined)', replace: 'if (false)' }],
  },
  {
    id: 'write-slips-before-checked-commit',
    description: 'a write that is decided after a checked commit may get an earlier timestamp',
    profile: 'scenes',
    edits: [{ module: round, find: 'this.steps.maxReadTs.raise(commit);', replace: '' }],
  },
  {
    id: 'phantom-of-the-same-round',
    description: 'a leader overlooks what an earlier commit of the same round writes into a range that was read',
    profile: 'scenes',
    edits: [{ module, find: 'scope.changes.heads.keys()', replace: '[]' }],
  },
  {
    id: 'read-key-written-in-the-same-round',
    description: 'a leader checks the keys that were read as they were before the round',
    profile: 'scenes',
    edits: [
      { module: 'mvcc/steps/scan', find: 'scope.currentRecords(key, name)', replace: 'scope.records(key, name)' },
    ],
  },
  {
    id: 'locked-read-taken-for-unchanged',
    description: 'a leader commits although a key that was read is locked',
    profile: 'scenes',
    edits: [{ module, find: 'if (error !== undefined)', replace: 'if (error?.conflict !== undefined)' }],
  },
  {
    id: 'range-checked-in-one-region-only',
    description: 'client and leader take a range for checked that goes on in the next region',
    profile: 'scenes',
    edits: [
      { module, find: 'holdsRange(entered.value, range)', replace: 'true' },
      { module: 'txn-client/commit/checked-reads', find: 'holdsRange(region, range)', replace: 'true' },
    ],
  },
];
