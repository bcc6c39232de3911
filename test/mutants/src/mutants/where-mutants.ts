import type { Mutant } from '../mutant.ts';

const profile = 'everything';

/** Bugs of conditions and totals. */
export const whereMutants: readonly Mutant[] = [
  {
    id: 'own-write-skips-where',
    description: "a scan with `where` gives a transaction's own writes whether or not they meet the condition",
    profile,
    edits: [
      { module: 'txn-client/read/merged-scan', find: 'range.where && matcherOf(range.where)', replace: 'undefined' },
    ],
  },
  {
    id: 'totals-keep-overwritten',
    description: 'totals add the stored entry that a transaction has overwritten or deleted',
    profile,
    edits: [{ module: 'txn-client/read/read-view', find: '...cuts.map(successorOf)', replace: '...cuts' }],
  },
  {
    id: 'sorted-page-skips-no-offset',
    description: 'a sorted page begins with the first entry, whatever its offset',
    profile,
    edits: [{ module: 'collection/rows/listing', find: 'found.rows(skipped)', replace: 'found.rows(0)' }],
  },
  {
    id: 'pushdown-overlooks-locks',
    description: 'the worker of a long pushdown scan is told of no lock, and so misses a commit that is under way',
    profile: 'scenes',
    edits: [{ module: 'mvcc/pushdown/region-pushdown', find: 'from <= name && name < to', replace: 'false' }],
  },
  {
    id: 'pushdown-counts-expired',
    description: 'the worker of a long pushdown scan takes no entry for expired',
    profile: 'scenes',
    edits: [
      {
        module: 'mvcc/pushdown/region-pushdown',
        find: 'keysPerScan,\n        expiredUpToMs,',
        replace: 'keysPerScan, expiredUpToMs: 0,',
      },
    ],
  },
];
