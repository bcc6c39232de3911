import type { Mutant } from '../mutant.ts';

const profile = 'archive';

/** Bugs in archives: which changes a writer reads and stores, who may write, which files it keeps, and which changes a restore takes. */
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
    id: 'compacted-raw-changes-skipped',
    description:
      'the writer of an archive does not copy the raw keys of a region whose log no longer tells their changes',
    profile,
    edits: [{ module: 'archive/write/raw-reader', find: 'of unknownRanges)', replace: 'of [])' }],
  },
  {
    id: 'replaced-raw-key-restored',
    description: 'a restore keeps a raw key that a later copy of its range lacks',
    profile,
    edits: [{ module: 'archive/read/decided-raw-keys', find: 'replaced !== undefined', replace: 'false' }],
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
    id: 'restore-takes-unended-round',
    description: 'a restore takes the older commits that a new writer has repeated behind the last mark',
    profile,
    edits: [{ module: 'archive/read/moment-records', find: 'if (!this.#hasMetMark)', replace: 'if (false)' }],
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
    id: 'overtaken-copy-takes-archive',
    description: 'a copy of the latest state takes the archive although it lacks later writes',
    profile,
    edits: [{ module: 'archive/ownership/ownership-state', find: "known.copyOf !== 'moment'", replace: 'false' }],
  },
  {
    id: 'old-disk-takes-newer-archive',
    description: 'an instance on its old disk takes the archive back although its successor has written',
    profile,
    edits: [{ module: 'archive/ownership/ownership-state', find: 'hasEnded && !hasLaterWrites', replace: 'hasEnded' }],
  },
  {
    id: 'idle-writer-taken-for-lost',
    description: 'an idle instance answers no knock, so that its successor serves beside it',
    profile,
    edits: [
      {
        module: 'archive/write/archive-session',
        find: 'files.has(knockFileOf(tip.sequence))',
        replace: 'Promise.resolve(false)',
      },
    ],
  },
  {
    id: 'empty-disk-serves-unasked',
    description: 'a database on an empty disk serves without having heard that the archive is empty',
    profile,
    edits: [
      {
        module: 'archive/ownership/opening',
        find: "content.type === 'database'",
        replace: "content.type === 'database' || (content.type === 'nothing' && !restoresIfEmpty)",
      },
    ],
  },
  {
    id: 'trial-takes-archive',
    description: 'a restore forgets that it is a trial',
    profile,
    edits: [
      {
        module: 'archive/restore/restore-backup',
        find: 'recordOfCopy(pair.value, isTrial)',
        replace: 'recordOfCopy(pair.value, false)',
      },
    ],
  },
  {
    id: 'vanished-archive-begun-anew',
    description: 'a database begins a new archive where its mount is missing',
    profile,
    edits: [{ module: 'archive/write/archive-ownership', find: '&& mayBeginAnew ?', replace: '?' }],
  },
  {
    id: 'clock-step-overlooked',
    description: 'the times of marks never fall, so they stay in the future after a clock was ahead',
    profile,
    edits: [{ module: 'archive/write/change-log', find: 'isFirst && earliestMs > 0', replace: 'false' }],
  },
  {
    id: 'one-clock-reading-removes-files',
    description: 'retention believes the wall clock',
    profile,
    edits: [{ module: 'archive/write/retention', find: 'nowMs - timeMs - longestStepMs', replace: 'nowMs - timeMs' }],
  },
  {
    id: 'retention-waits-for-upload',
    description: 'old files stay until a full target has taken the waiting changes',
    profile,
    edits: [
      {
        module: 'archive/write/backup-schedule',
        find: 'await log.confirm();',
        replace: 'await log.drained(); await log.confirm();',
      },
    ],
  },
  {
    id: 'restore-forgets-its-moment',
    description: 'a restore that is run again with the same duration ago does not find the moment that it began with',
    profile,
    edits: [{ module: 'archive/restore/restore-backup', find: 'mark.choice === undefined ||', replace: 'true ||' }],
  },
  {
    id: 'warning-hides-later-one',
    description: 'the writer of an archive warns of no further cause while one is unresolved',
    profile,
    edits: [
      {
        module: 'archive/write/archive-warnings',
        find: 'const causes = this.#told.getOrInsertComputed(task',
        replace: 'if (this.#told.size > 0) return false; const causes = this.#told.getOrInsertComputed(task',
      },
    ],
  },
  {
    id: 'archive-lost-at-merge',
    description: 'no node writes the archive after the region with its record has been merged into its neighbour',
    profile,
    edits: [{ module: 'archive/archive-supervisor', find: 'Ledger.isBeingMerged(store)', replace: 'false' }],
  },
];
