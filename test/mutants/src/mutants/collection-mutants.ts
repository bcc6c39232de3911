import type { Mutant } from '../mutant.ts';

const profile = 'collections';

/** Bugs in collections: what a watch reports, what a repeated write does, and what expiry hides. */
export const collectionMutants: readonly Mutant[] = [
  {
    id: 'watermark-passes-lock',
    description: 'a watch goes past a lock that may still be committed before the watermark',
    profile,
    edits: [{ module: 'transaction/store/change-reads', find: 'if (errors.length > 0)', replace: 'if (false)' }],
  },
  {
    id: 'change-lost-at-split',
    description: 'after a split or an election a leader takes its own memory for the whole history',
    profile,
    edits: [{ module: 'transaction/store/change-reads', find: 'after >= began', replace: 'true' }],
  },
  {
    id: 'change-delivered-twice',
    description: 'a resumed watch reports its last change again',
    profile,
    edits: [
      {
        module: 'transaction/collection/collection-watch',
        find: 'change.startTs <= start',
        replace: 'change.startTs < start',
      },
    ],
  },
  {
    id: 'increment-counted-twice',
    description: 'a write whose answer was lost is applied again',
    profile,
    edits: [{ module: 'transaction/store/entry-step', find: "if (fate.type === 'unknown')", replace: 'if (true)' }],
  },
  {
    id: 'expired-key-returned',
    description: 'an expired key stays, and reads return it',
    profile,
    edits: [
      { module: 'transaction/store/snapshot-reads', find: '!steps.hasExpired(response.value)', replace: 'true' },
      { module: 'transaction/store/region-sweeper', find: 'const gatherMs = 20;', replace: 'const gatherMs = 20_000;' },
    ],
  },
];
