import type { Mutant } from '../mutant.ts';

const profile = 'archive';

/** Bugs in archives: which changes a writer reads and stores, which files it keeps, and which changes a restore takes. */
export const archiveMutants: readonly Mutant[] = [
  {
    id: 'archive-passes-lock',
    description: 'the writer of an archive goes past a lock whose transaction has committed elsewhere',
    profile,
    edits: [
      {
        module: 'archive/write/commit-reader',
        find: 'await this.#mayPass(locks, upTo, time)',
        replace: 'true',
      },
    ],
  },
  {
    id: 'changed-region-called-quiet',
    description: 'a leader tells a survey that a region without locks has no new commits',
    profile,
    edits: [{ module: 'mvcc/archive/commit-reads', find: 'recent.commits.latest <= after', replace: 'true' }],
  },
  {
    id: 'failed-upload-forgotten',
    description: 'a file of changes that the target has not taken counts as stored',
    profile,
    edits: [
      {
        module: 'archive/write/change-log',
        find: 'files.create(name, sealed)',
        replace: 'files.create(name, sealed).catch(() => true)',
      },
    ],
  },
  {
    id: 'needed-file-removed',
    description: 'retention removes the first file of changes that the oldest full backup needs',
    profile,
    edits: [{ module: 'archive/write/retention', find: 'sequence < firstNeeded', replace: 'sequence <= firstNeeded' }],
  },
  {
    id: 'restore-takes-whole-file',
    description: 'a restore takes the commits after its moment that lie in the same file',
    profile,
    edits: [{ module: 'archive/read/moment-records', find: 'one.commit > upTo', replace: 'false' }],
  },
  {
    id: 'deleted-key-restored',
    description: 'a restore overlooks deletions',
    profile,
    edits: [
      {
        module: 'archive/read/moment-records',
        find: '!this.#decided.add(clusterKey) || one.value === undefined',
        replace: 'one.value === undefined || !this.#decided.add(clusterKey)',
      },
    ],
  },
  {
    id: 'archive-lost-at-merge',
    description: 'no node writes the archive after the region with its record has been merged into its neighbour',
    profile: 'everything',
    edits: [{ module: 'archive/archive-keeper', find: 'Ledger.isBeingMerged(store)', replace: 'false' }],
  },
];
