import type { Mutant } from '../mutant.ts';

const profile = 'transactions';

/** Bugs in transactions: what is locked, what is read, and which timestamp a commit gets. */
export const transactionMutants: readonly Mutant[] = [
  {
    id: 'commit-without-its-lock',
    description: 'a commit succeeds although the transaction has lost its lock',
    profile,
    edits: [
      {
        module: 'mvcc/steps/commit',
        find: "return failure(retryableError('the transaction is rolled back, or was never prewritten'));",
        replace: 'continue;',
      },
    ],
  },
  {
    id: 'reads-past-async-locks',
    description: 'readers pass over the lock of a transaction that is committed once all its keys are locked',
    profile,
    edits: [
      {
        module: 'mvcc/steps/read',
        find: "if (kind !== 'put' && kind !== 'delete')",
        replace: "if ((kind !== 'put' && kind !== 'delete') || secondaries !== undefined)",
      },
    ],
  },
  {
    id: 'commit-before-earlier-reads',
    description: 'a computed commit timestamp lies before reads that have missed the commit',
    profile,
    edits: [
      {
        module: 'mvcc/memory/max-read-timestamp',
        find: 'if (timestamp !== maxTimestamp)',
        replace: 'if (false)',
      },
    ],
  },
  {
    id: 'reads-of-former-leaders-forgotten',
    description: 'a new leader computes commit timestamps though it does not know how late its predecessors have read',
    profile,
    edits: [
      {
        module: 'mvcc/memory/region-knowledge',
        find: 'isComplete: this.#time === undefined,',
        replace: 'isComplete: true,',
      },
    ],
  },
  {
    id: 'locked-key-remembered-as-free',
    description: 'a leader answers from the cached head of a key while a write to it is under way',
    profile,
    edits: [
      {
        module: 'mvcc/memory/leader-caches',
        find: 'memory.rows.noteProposed(written, changes.commits);',
        replace: ';',
      },
    ],
  },
  {
    id: 'commits-of-an-earlier-term-remembered',
    description: 'a store that leads again takes its own last commit of a key for the newest',
    profile,
    edits: [
      {
        module: 'mvcc/memory/region-knowledge',
        find: 'rows: new RegionRows(',
        replace: 'rows: (known?.version === version && !known.isOutdated && known.rows) || new RegionRows(',
      },
      { module: 'mvcc/memory/region-knowledge', find: 'memory?.rows.close();', replace: '' },
      { module: 'mvcc/transaction-store', find: 'this.#steps.knowledge.forgetRows(regionId);', replace: '' },
    ],
  },
  {
    id: 'first-lock-unseen-by-scans',
    description: 'a scan misses the lock of a key that was never written',
    profile: 'scenes',
    edits: [{ module: 'mvcc/records/key-records', find: 'this.#versions.putHead(changes);', replace: ';' }],
  },
  {
    id: 'replaced-version-lost',
    description: "a commit overwrites the version in its key's head without moving it to the history",
    profile,
    edits: [
      {
        module: 'mvcc/records/key-versions',
        find: "changes.put('history', versionKeyOf(this.clusterKey, this.newest.commit), record);",
        replace: ';',
      },
    ],
  },
  {
    id: 'garbage-due-too-early',
    description:
      'a replaced version is listed as garbage from its own commit on, and not from the one that replaces it',
    profile: 'scenes',
    edits: [{ module: 'mvcc/records/key-versions', find: 'due: commit, at,', replace: 'due: at, at,' }],
  },
  {
    id: 'conversion-drops-version',
    description: "a conversion takes a key's newest version out of the write family, and leaves it out of the head",
    profile,
    edits: [
      {
        module: 'mvcc/records/key-versions',
        find: "this.#form = 'full';\n        this.putHead(changes);",
        replace: "this.#form = 'bare';\n        this.putHead(changes);",
      },
    ],
  },
  {
    id: 'history-left-out-of-snapshot',
    description: 'a raft snapshot has no file of the history family',
    profile,
    edits: [
      {
        module: 'raftstore/region-worker/handler',
        find: "family !== 'history' || history.length > 0",
        replace: "family !== 'history'",
      },
    ],
  },
  {
    id: 'seek-misses-history',
    description: 'a read that seeks an old version looks only in the write family',
    profile,
    edits: [
      {
        module: 'mvcc/records/version-search',
        find: "form === 'pointer' ? undefined : await findIn(snapshot, 'history', range, isWanted)",
        replace: 'undefined',
      },
    ],
  },
  {
    id: 'former-versions-unread',
    description: 'the versions that a converted key still has in the write family are not looked for',
    profile,
    edits: [
      {
        module: 'mvcc/records/head-record',
        find: "(form === 'pointer' ? undefined : reader.get('history', key)) ?? reader.get('write', key)",
        replace: "reader.get(form === 'pointer' ? 'write' : 'history', key)",
      },
    ],
  },
  {
    id: 'older-commits-not-searched',
    description: 'a transaction counts as not committed once its key has been written a few times since',
    profile,
    edits: [{ module: 'mvcc/request-scope', find: 'this.unanswered ??= [];', replace: 'return 0n;' }],
  },
  {
    id: 'late-prewrite-leaves-a-lock',
    description: 'a prewrite that comes once more after its transaction was rolled back locks the key again',
    profile,
    edits: [
      {
        module: 'mvcc/steps/prewrite',
        find: "if (fate.type === 'rolledBack')",
        replace: 'if (false)',
      },
    ],
  },
];
