import type { Mutant } from '../mutant.ts';

/** Bugs between an engine and LevelDB. */
export const storageMutants: readonly Mutant[] = [
  {
    id: 'write-beside-old-snapshot',
    description:
      'writes do not wait for snapshots of LevelDB, so that compactions keep versions that can change places',
    profile: 'storm',
    edits: [{ module: 'engine/level-engine', find: 'await this.epochs.settled();', replace: '' }],
  },
  {
    id: 'full-page-without-status',
    description:
      "a page that a limit has ended is returned without the iterator's status, and lacks the keys of a table",
    profile: 'disks',
    edits: [{ module: 'engine/level-page', find: "if (!hasCode(error, 'LEVEL_ABORTED'))", replace: 'if (false)' }],
  },
  {
    id: 'claim-before-older-log',
    description:
      "a synced write begins before LevelDB's previous log file is synced, so that a power cut keeps it alone",
    profile: 'storm',
    edits: [
      { module: 'engine/level-write-queue', find: 'await this.#syncEarlierWrites();', replace: ';' },
      {
        module: 'engine/level-write-queue',
        find: 'await this.#writeBatches(batches, sync);',
        replace: 'await this.#writeBatches(batches, sync); if (sync) await this.#files.syncOlderLogs();',
      },
    ],
  },
];
