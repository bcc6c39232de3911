import type { Mutant } from '../mutant.ts';

/** Bugs in comparing replicas, and in rebuilding a damaged one. */
export const healingMutants: readonly Mutant[] = [
  {
    id: 'no-comparison-by-default',
    description: 'replicas are compared only when somebody asks, so that a wrong value stays unnoticed',
    profile: 'healing',
    edits: [
      {
        module: 'raftstore/config',
        find: 'consistencyCheckIntervalMs: 6 * 3_600_000,',
        replace: 'consistencyCheckIntervalMs: 0,',
      },
    ],
  },
  {
    id: 'leader-outvotes-majority',
    description: "a replica takes its leader's hash for right, so that a damaged leader has the healthy ones condemned",
    profile: 'healing',
    edits: [
      {
        module: 'raftstore/consistency/comparison',
        find: 'majorityHash(this.region, this.hashes);',
        replace: 'this.leaderHash ?? majorityHash(this.region, this.hashes);',
      },
    ],
  },
  {
    id: 'disputed-snapshot',
    description:
      'a replica whose data differ from those of another sends a snapshot before a majority has confirmed it',
    profile: 'healing',
    edits: [{ module: 'raftstore/peer/snapshot-source', find: 'if (this.#isDisputed()) {', replace: 'if (false) {' }],
  },
  {
    id: 'rebuild-drops-entries',
    description:
      'a damaged replica gives up its log at once, with the entries that it has acknowledged and not applied',
    profile: 'healing',
    edits: [
      {
        module: 'raftstore/damage/replica-rebuild',
        find: 'isAllCommitted && appliedIndex >= lastIndex && ',
        replace: '',
      },
    ],
  },
];
