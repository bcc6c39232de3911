import type { Mutant } from '../mutant.ts';

const profile = 'archive';

/** Bugs in how a node that cannot use the target hands the archive to another. */
export const handoverMutants: readonly Mutant[] = [
  {
    id: 'archive-kept-without-target',
    description: 'a node that alone cannot reach the target keeps the archive',
    profile,
    edits: [{ module: 'archive/archive-handover', find: 'heirs.length === 0', replace: 'true' }],
  },
  {
    id: 'archive-handed-to-empty-mount',
    description: 'a node counts as able to write the archive although it sees an empty place',
    profile,
    edits: [{ module: 'archive/target-probe', find: "archiveId !== ''", replace: 'false' }],
  },
];
