import type { Mutant } from '../mutant.ts';

const profile = 'everything';

/** Bugs in indexes: which writers a store lets in, which rows a writer keeps, and who finishes a build. */
export const indexMutants: readonly Mutant[] = [
  {
    id: 'single-write-passes-index',
    description: 'a leader takes a single write to an indexed collection from a client that knows of no index',
    profile,
    edits: [{ module: 'mvcc/committer/entry-commit', find: 'this.#rule === expiryRule', replace: 'true' }],
  },
  {
    id: 'clear-takes-moved-entry',
    description: 'the clear of an index deletes an entry that has left the range since the call began',
    profile,
    edits: [
      {
        module: 'collection/indexes/index-clear',
        find: 'rows.placesOf(row).every((key) => holdsRow(range, key))',
        replace: 'true',
      },
    ],
  },
  {
    id: 'clear-misses-moved-entry',
    description: 'the clear of an index leaves an entry that has moved within the range',
    profile,
    edits: [
      {
        module: 'collection/indexes/index-clear',
        find: 'rows.placesOf(row).every((key) => holdsRow(range, key))',
        replace: 'false',
      },
    ],
  },
  {
    id: 'stale-writer-let-in',
    description: 'a leader takes a transaction that keeps the indexes of an earlier generation',
    profile: 'scenes',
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
    profile: 'scenes',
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
    profile: 'scenes',
    edits: [{ module: 'collection/indexes/confined-collection', find: 'compareKeys(from, end) < 0', replace: 'false' }],
  },
  {
    id: 'old-row-kept',
    description: 'a writer leaves the row of the former fields behind',
    profile,
    edits: [{ module: 'txn-format/indexes/row-changes', find: 'removed.push(row)', replace: 'void 0' }],
  },
  {
    id: 'unique-row-stolen',
    description: 'a writer takes the row of a unique index from an entry that still has the fields',
    profile,
    edits: [{ module: 'collection/indexes/row-writes', find: 'holder === undefined ||', replace: 'true ||' }],
  },
  {
    id: 'unique-row-stolen-by-leader',
    description: "a leader writes the row of a single write over another entry's row in a unique index",
    profile,
    edits: [{ module: 'mvcc/committer/step-rows', find: 'rows.index.unique &&', replace: 'false &&' }],
  },
  {
    id: 'old-row-kept-by-leader',
    description: 'a leader works out the rows of a single write as if its entry were new',
    profile,
    edits: [{ module: 'mvcc/committer/step-rows', find: 'rows.rowsOf(former)', replace: '[]' }],
  },
  {
    id: 'lookup-ends-with-first-region',
    description: 'a lookup takes a short first page for all of its rows, although its range goes on in another region',
    profile: 'scenes',
    edits: [{ module: 'txn-client/read/snapshot-reader', find: '|| !holdsRange', replace: '' }],
  },
  {
    id: 'later-elements-unindexed',
    description: 'a field with each has a row only for its first element',
    profile,
    edits: [{ module: 'txn-format/indexes/index-rows', find: 'rows.size > maxRowsPerEntry', replace: 'true' }],
  },
  {
    id: 'entry-given-for-each-element',
    description: 'a scan gives an entry again for each of its elements',
    profile,
    edits: [{ module: 'txn-format/indexes/row-selection', find: 'rows.eachAt >= fields.length', replace: 'false' }],
  },
  {
    id: 'case-not-ignored',
    description: 'a field with ignoreCase is written as it is',
    profile,
    edits: [{ module: 'txn-format/indexes/field-bytes', find: 'foldCase(field)', replace: 'field' }],
  },
  {
    id: 'missing-field-unindexed',
    description: 'a field with nulls has a row for null, but none where it is missing',
    profile,
    edits: [
      {
        module: 'txn-format/indexes/index-rows',
        find: 'found === undefined || found === null',
        replace: 'found === null',
      },
    ],
  },
  {
    id: 'descending-type-alone',
    description: 'a descending field has only its type turned around',
    profile,
    edits: [
      {
        module: 'txn-format/indexes/field-bytes',
        find: 'flipped(Buffer.from(ascending',
        replace: '(Buffer.from(ascending',
      },
    ],
  },
  {
    id: 'where-misses-missing-field',
    description: 'a condition on null does not match a missing field',
    profile,
    edits: [
      {
        module: 'txn-format/values/comparison',
        find: 'primitives.has(field ?? null)',
        replace: 'primitives.has(field)',
      },
    ],
  },
  {
    id: 'build-overwrites-writer',
    description: 'a leader takes every row of a build for new, also one that a writer has removed since the snapshot',
    profile: 'scenes',
    edits: [{ module: 'mvcc/indexes/row-fill', find: 'if (hasNoRecord(records))', replace: 'if (true)' }],
  },
  {
    id: 'lost-page-uncounted',
    description: 'the repetition of a page of a clear does not count what its first copy has deleted',
    profile: 'scenes',
    edits: [{ module: 'mvcc/entries/page-step', find: 'records.fateOf(startTs)', replace: '({})' }],
  },
  {
    id: 'rows-removed-under-snapshot',
    description: 'the rows of a dropped index are removed while a snapshot still has the index',
    profile: 'scenes',
    edits: [{ module: 'collection/indexes/retired-rows', find: 'BigInt(since) > safePoint', replace: 'false' }],
  },
  {
    id: 'abandoned-build-left',
    description: 'no store finishes a build whose caller has died',
    profile: 'scenes',
    edits: [{ module: 'transaction/store/index-agent', find: 'names.size === 0', replace: 'true' }],
  },
];
