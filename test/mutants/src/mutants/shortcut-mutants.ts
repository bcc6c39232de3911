import type { Mutant } from '../mutant.ts';

/** Bugs in the caches and shortcuts of stores. Most show only in seeds that draw a tiny limit. */
export const shortcutMutants: readonly Mutant[] = [
  {
    id: 'cached-value-outlives-write',
    description: 'the value cache keeps a value that a write has changed',
    profile: 'transactions',
    edits: [{ module: 'engine/level-engine', find: 'this.#cache?.forget(consumed);', replace: ';' }],
  },
  {
    id: 'sole-read-beside-other-replicas',
    description: 'a leader answers gets without a round although its region has other replicas',
    profile: 'ambush',
    edits: [{ module: 'raftstore/sole-replica-reads', find: 'peer.region.peers.length !== 1 || ', replace: '' }],
  },
  {
    id: 'page-misses-write-under-way',
    description: 'a page of the row cache lacks a write that was under way when its load began',
    profile: 'scenes',
    edits: [{ module: 'mvcc/rows/region-rows', find: 'this.#latches.names()', replace: '[]' }],
  },
  {
    id: 'page-misses-write-beside-load',
    description: 'a page of the row cache lacks a write that began during its load',
    profile: 'scenes',
    edits: [{ module: 'mvcc/rows/region-rows', find: 'written.push(name);', replace: ';' }],
  },
  {
    id: 'page-outlives-large-commit',
    description: 'a page of the row cache stays although a large commit has written its range',
    profile: 'scenes',
    edits: [{ module: 'mvcc/rows/region-rows', find: 'this.#pageOf(name)?.evict();', replace: '' }],
  },
  {
    id: 'page-reaches-beyond-its-rows',
    description: 'a page of the row cache claims the whole range of which it has loaded only the beginning',
    profile: 'scenes',
    edits: [{ module: 'mvcc/reads/page-load', find: 'isWhole: !cursor.needsLoad', replace: 'isWhole: true' }],
  },
  {
    id: 'cached-scan-passes-lock',
    description: 'a scan of the row cache takes the head of a key that may be locked',
    profile: 'transactions',
    edits: [{ module: 'mvcc/reads/row-scan', find: ' || this.#scope.mayBeLocked(name)', replace: '' }],
  },
  {
    id: 'direct-read-leaves-no-trace',
    description: 'a direct read does not keep later commits out of its snapshot',
    profile: 'scenes',
    edits: [{ module: 'mvcc/reads/direct-reads', find: 'steps.maxReadTs.raise(version);', replace: '' }],
  },
  {
    id: 'searched-commit-forgotten',
    description: 'a leader remembers of each search through a long history that it has found no commit',
    profile: 'collections',
    edits: [{ module: 'mvcc/memory/commit-searches', find: '{ upTo, commit }', replace: '{ upTo, commit: 0n }' }],
  },
  {
    id: 'passed-commits-answer-too-much',
    description: 'the commits that a search has passed answer a question about other parts of the history too',
    profile: 'collections',
    edits: [
      { module: 'mvcc/memory/commit-searches', find: 'passed.after <= start && upTo <= passed.upTo', replace: 'true' },
    ],
  },
  {
    id: 'earlier-locks-not-loaded',
    description: 'a leader takes the keys that were locked before it read its locks for free',
    profile: 'transactions',
    edits: [{ module: 'mvcc/memory/locked-keys', find: '!unlocked.has(name)', replace: 'false' }],
  },
  {
    id: 'known-locks-not-found',
    description: 'a leader that knows its locked keys finds no lock for a garbage collection or a watch',
    profile: 'collections',
    edits: [
      {
        module: 'mvcc/region-steps',
        find: 'lookUpLocks(snapshot, query, names)',
        replace: 'lookUpLocks(snapshot, query, [])',
      },
    ],
  },
  {
    id: 'page-head-outlives-write',
    description: 'a step takes a head that was read for its page before another write to the key',
    profile: 'scenes',
    edits: [{ module: 'mvcc/memory/leader-caches', find: 'heads.noteWritten(names);', replace: ';' }],
  },
  {
    id: 'sorted-batch-unseen',
    description: 'a get misses the pending writes of a batch whose keys ascend',
    profile: 'collections',
    edits: [{ module: 'engine/pending-writes', find: 'table.sorted.get(key)', replace: 'undefined' }],
  },
  {
    id: 'saved-dead-range-not-cut',
    description: 'a key that gets a value stays in the tombstone runs that the next leader takes over',
    profile: 'collections',
    edits: [{ module: 'mvcc/memory/leader-caches', find: 'memory.savedTombstones.cut(names, changes);', replace: ';' }],
  },
  {
    id: 'written-key-stays-dead',
    description: 'scans go on jumping over a deleted key after it has got a value again',
    profile: 'collections',
    edits: [
      {
        module: 'mvcc/memory/tombstone-runs',
        find: 'if (run !== undefined && run.from <= name)',
        replace: 'if (false)',
      },
    ],
  },
  {
    id: 'survey-takes-live-keys-for-dead',
    description: 'a background scan of deletions takes the live keys that it meets for deleted',
    profile: 'collections',
    edits: [
      {
        module: 'mvcc/steps/live-walk',
        find: "picked?.write.kind !== 'put' &&",
        replace: "(version === 2n ** 64n - 1n || picked?.write.kind !== 'put') &&",
      },
    ],
  },
  {
    id: 'dropped-commits-not-noted',
    description: 'a leader that has dropped a block of commits still claims to remember them',
    profile: 'collections',
    edits: [{ module: 'mvcc/commits/commit-list', find: 'this.forgottenUpTo = latest;', replace: ';' }],
  },
  {
    id: 'history-page-skips-versions',
    description: 'a pass over the history goes on behind the key at which a page ends',
    profile: 'collections',
    edits: [
      {
        module: 'mvcc/records/commit-walk',
        find: 'return versionKeyOf(clusterKey, at);',
        replace: 'return keyAfterVersions(clusterKey);',
      },
    ],
  },
  {
    id: 'halved-index-keeps-its-end',
    description: 'a history index that has given up its later commits still answers for their time',
    profile: 'collections',
    edits: [
      {
        module: 'mvcc/commits/history-index',
        find: '?? this.upTo;\n        this.upTo = upTo;',
        replace: '?? this.upTo;',
      },
    ],
  },
  {
    id: 'shortened-changes-keep-their-end',
    description: 'an answer that has only the earliest changes claims to reach the timestamp that was asked for',
    profile: 'collections',
    edits: [
      {
        module: 'mvcc/watch/change-reads',
        find: 'new ChangePage(upTo,',
        replace: 'new ChangePage(request.upTo,',
      },
    ],
  },
  {
    id: 'written-region-stays-clean',
    description: 'garbage collection passes over a region that was written since the last pass',
    profile: 'hostile',
    edits: [
      {
        module: 'mvcc/memory/region-knowledge',
        find: 'if (known !== undefined)\n            known.isClean = false;',
        replace: '',
      },
    ],
  },
  {
    id: 'overwritten-key-left-out',
    description: 'a scan that seeks past a key with many overwritten values leaves the key out',
    profile: 'scenes',
    edits: [
      {
        module: 'engine/level-reader',
        find: 'pairs.push({ key, value });\n        if (pairs.length > 0)',
        replace: ';\n        if (pairs.length > 0)',
      },
    ],
  },
  {
    id: 'full-page-taken-for-last',
    description: 'a scan ends at a page of records that the engine has cut by its bytes',
    profile: 'collections',
    edits: [{ module: 'mvcc/records/record-cursor', find: 'pageBytes / 2', replace: 'pageBytes' }],
  },
];
