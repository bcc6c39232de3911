import type { Mutant } from '../mutant.ts';

const profile = 'indexes';

/** Bugs in indexes: which writers a store lets in, which rows a writer keeps, and who finishes a build. */
export const indexMutants: readonly Mutant[] = [
  {
    id: 'single-write-passes-index',
    description: 'a leader takes a single write to an indexed collection from a client that knows of no index',
    profile,
    edits: [{ module: 'mvcc/entries/entry-step', find: 'write.rule === expiryRule', replace: 'true' }],
  },
  {
    id: 'stale-writer-let-in',
    description: 'a leader takes a transaction that keeps the indexes of an earlier generation',
    profile,
    edits: [
      {
        module: 'mvcc/indexes/schema-versions',
        find: 'schemaVersion === schema.version',
        replace: 'schemaVersion > 0n',
      },
    ],
  },
  {
    id: 'gate-lost-at-split',
    description: 'a region that begins in the middle of a collection takes it to have no index',
    profile,
    edits: [
      {
        module: 'mvcc/indexes/schema-versions',
        find: 'readSchema(view, this.source.clusterId, prefix)',
        replace: 'readSchema(view, this.source.clusterId, prefix) ?? schemaOf(undefined)',
      },
    ],
  },
  {
    id: 'build-without-fence',
    description: 'a build begins while regions still take writes that keep no rows',
    profile,
    edits: [{ module: 'collection/indexes/confined-collection', find: 'compareKeys(from, end) < 0', replace: 'false' }],
  },
  {
    id: 'old-row-kept',
    description: 'a writer leaves the row of the former fields behind',
    profile,
    edits: [{ module: 'collection/indexes/row-writes', find: 'removed.push(row)', replace: 'void 0' }],
  },
  {
    id: 'unique-row-stolen',
    description: 'a writer takes the row of a unique index from an entry that still has the fields',
    profile,
    edits: [{ module: 'collection/indexes/row-writes', find: 'holder === undefined ||', replace: 'true ||' }],
  },
  {
    id: 'abandoned-build-left',
    description: 'no store finishes a build whose caller has died',
    profile,
    edits: [{ module: 'transaction/store/index-agent', find: 'names.size === 0', replace: 'true' }],
  },
];
