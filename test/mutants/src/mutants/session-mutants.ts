import type { Mutant } from '../mutant.ts';

const profile = 'everything';

/** Bugs in what a client remembers from one call to the next: the cluster version, and the floor of its nearby reads. */
export const sessionMutants: readonly Mutant[] = [
  {
    id: 'version-outlives-connections',
    description: 'a client keeps the cluster version when its sole node goes back to an earlier release',
    profile,
    edits: [
      {
        module: 'scheduler-client/version/cluster-version-tracker',
        find: 'if (changes !== this.#seenChanges)',
        replace: 'if (false)',
      },
    ],
  },
  {
    id: 'catalog-reaches-earlier-store',
    description: 'an index with options is stored by a node that has gone back since its client checked the version',
    profile,
    edits: [{ module: 'collection/indexes/schema-change', find: 'await tx.addCatalogPrecondition();', replace: ';' }],
  },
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
