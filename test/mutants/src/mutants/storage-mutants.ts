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
];
