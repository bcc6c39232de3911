import type { Mutant } from '../mutant.ts';

const profile = 'everything';

/** Bugs in what a client remembers from one call to the next: the floor of its nearby reads. */
export const sessionMutants: readonly Mutant[] = [
  {
    id: 'held-condition-forgotten',
    description: "a condition that has held does not raise the floor of its client's nearby reads",
    profile,
    edits: [
      {
        module: 'txn-client/nearby/seen-answers',
        find: 'const { hasCondition, ifCommitTs, key, op } = write;',
        replace: 'const { ifCommitTs, key, op } = write; const hasCondition = false;',
      },
    ],
  },
];
