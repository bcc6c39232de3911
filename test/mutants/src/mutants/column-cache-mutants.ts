import type { Mutant } from '../mutant.ts';

const profile = 'scenes';
const chunk = 'mvcc/columns/chunk';
const changedRows = 'mvcc/pushdown/changed-rows';
const regionColumns = 'mvcc/columns/region-columns';

/** Bugs of the column cache. */
export const columnCacheMutants: readonly Mutant[] = [
  {
    id: 'chunk-misses-commits',
    description: 'a chunk does not hear of a commit that took no lock',
    profile,
    edits: [{ module: regionColumns, find: "type === 'unlocked'", replace: "type !== 'locked'" }],
  },
  {
    id: 'chunk-misses-locks',
    description: 'a chunk does not hear of a lock, and so misses a commit that is under way',
    profile,
    edits: [{ module: regionColumns, find: "type === 'unlocked'", replace: "type !== 'changed'" }],
  },
  {
    id: 'chunk-folds-locked-key',
    description: 'a chunk takes a key for settled while it is locked',
    profile,
    edits: [{ module: changedRows, find: 'records.lock !== undefined ||', replace: '' }],
  },
  {
    id: 'chunk-folds-beside-write',
    description: 'a chunk takes a key for settled while a write to it is under way',
    profile,
    edits: [{ module: changedRows, find: 'steps.latches.isHeld(name)', replace: 'false' }],
  },
  {
    id: 'chunk-serves-older-snapshot',
    description: 'a chunk answers for a snapshot from before its rows were read',
    profile,
    edits: [{ module: chunk, find: 'this.#floor = version;', replace: 'this.#floor = 0n;' }],
  },
  {
    id: 'chunk-shows-later-commit',
    description: 'a chunk shows an older snapshot the commits that were folded in since',
    profile,
    edits: [{ module: chunk, find: 'version < this.#newestFolded', replace: 'false' }],
  },
  {
    id: 'chunk-counts-expired',
    description: 'a chunk answers for an entry that has expired',
    profile,
    edits: [{ module: chunk, find: 'first <= timeMs ? expiries : undefined', replace: 'undefined' }],
  },
  {
    id: 'load-misses-writes-under-way',
    description: 'a new chunk does not hear of the writes that were proposed before its rows were read',
    profile,
    edits: [{ module: regionColumns, find: 'new Set(underWay)', replace: 'new Set()' }],
  },
  {
    id: 'load-misses-later-commits',
    description: "a new chunk does not hear of the commits between its query's snapshot and the reading of its rows",
    profile,
    edits: [{ module: 'mvcc/pushdown/chunk-load', find: '|| newestCommit > version', replace: '' }],
  },
  {
    id: 'chunks-outlast-term',
    description: 'a store that leads a region again uses the chunks of its earlier term',
    profile,
    edits: [
      { module: regionColumns, find: 'clear() {', replace: 'clear() { return;' },
      { module: regionColumns, find: 'this.#isClosed = true;', replace: '' },
      {
        module: 'mvcc/memory/region-knowledge',
        find: 'columns: new RegionColumns(',
        replace: 'columns: (this.kept ??= {})[regionId] ??= new RegionColumns(',
      },
    ],
  },
  {
    id: 'full-page-taken-for-unfinished',
    description: 'a client goes on behind the last pair of a full last page, and counts the rows behind it again',
    profile,
    edits: [
      { module: 'mvcc/pushdown/cached-scan', find: 'resumeKey.length === 0 && this.#isPageFull', replace: 'false' },
      {
        module: 'txn-client/read/range-scan',
        find: 'resumeKeyOf(response)',
        replace: 'resumeKeyOf({ ...response, isLast: response.isLast && pairs.length < limit })',
      },
    ],
  },
  {
    id: 'purge-leaves-chunks',
    description: 'the keys and fields of erased entries stay in the column cache after a purge',
    profile,
    edits: [
      { module: 'mvcc/transaction-store', find: 'this.#steps.knowledge.forgetColumns(view.regionId);', replace: '' },
    ],
  },
];
