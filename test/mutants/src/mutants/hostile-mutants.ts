import type { Mutant } from '../mutant.ts';

const profile = 'hostile';
const fields = 'server/access/transaction-fields';

/** The place of the rule that a lock's primary key has. */
const primaryRule = { module: fields, find: 'return also(writtenKey, ({ length }' };

/** Bugs by which a store believes what a user sends. */
export const hostileMutants: readonly Mutant[] = [
  {
    id: 'secondary-taken-for-primary',
    description:
      "a user names another transaction's secondary key as a primary, and the question about it rolls that key back",
    profile,
    edits: [
      { ...primaryRule, replace: 'return also(key, ({ length }' },
      { module: 'mvcc/steps/status', find: ' && compareKeys(lock.primary, primaryKey) === 0', replace: '' },
    ],
  },
  {
    id: 'future-read-believed',
    description: 'a get at a timestamp that the scheduler has not reached moves later commits beyond new snapshots',
    profile,
    edits: [
      {
        module: fields,
        find: 'key: readKey,\n    version: timestampOrLatest',
        replace: 'key: readKey, version: compared',
      },
    ],
  },
  {
    id: 'future-write-stored',
    description:
      'a write is stored at a timestamp that the scheduler has not reached, which a recovery would go on from',
    profile,
    edits: [{ module: fields, find: 'startTs: also(timestampOrLeaders,', replace: 'startTs: also(compared,' }],
  },
  {
    id: 'oracle-runs-ahead',
    description: "many requests for timestamps move the cluster's time",
    profile,
    edits: [
      { module: 'scheduler/timestamp-oracle', find: ' && nowMs - this.#movedMs >= fullWaitMs', replace: '' },
      { module: 'scheduler/timestamp-oracle', find: 'if (waitMs > 0)', replace: 'if (false)' },
    ],
  },
  {
    id: 'long-primary-stops-collection',
    description: 'a lock with a primary key of 9,000 bytes is stored, and ends every pass of the garbage collection',
    profile,
    edits: [
      { ...primaryRule, replace: 'return also({ demandsOf: writtenKey.demandsOf }, ({ length }' },
      { module: fields, find: 'const keyFromLock = bound', replace: 'const keyFromLock = key' },
      { module: 'txn-client/history/version-collector', find: 'if (isBadLock(error))', replace: 'if (false)' },
    ],
  },
  {
    id: 'long-lock-fails-listing',
    description: 'the listing of collections waits for a lock that lives for hours',
    profile,
    edits: [
      {
        module: 'collection/entries/entry-ranges',
        find: 'keysOnly: true, maxLockWaitMs',
        replace: 'keysOnly: true',
      },
    ],
  },
  {
    id: 'values-without-budget',
    description: 'a lock that names one large key many times is answered with as many copies of its value',
    profile,
    edits: [{ module: 'mvcc/steps/pessimistic', find: 'bytes > maxValuesBytes', replace: 'false' }],
  },
  {
    id: 'foreign-cursor-believed',
    description: "a node resumes a backfill at a cursor before the user's collection, and indexes other collections",
    profile,
    edits: [
      {
        module: 'txn-format/indexes/index-catalog',
        find: 'prefix) !== 0)\n        return undefined;',
        replace: 'prefix) !== 0) return { indexId: id, after: Object.assign(key, { isWhole: true }), entries };',
      },
      {
        module: 'collection/indexes/confined-collection',
        find: 'successorOf(Buffer.concat([prefix, after]))',
        replace: 'successorOf(after.isWhole ? after : Buffer.concat([prefix, after]))',
      },
    ],
  },
  {
    id: 'misrouted-prewrite-let-in',
    description: "a prewrite to a region without its key is refused too late, and switches that region's indexes off",
    profile,
    edits: [
      {
        module: 'mvcc/committer/prewrites',
        find: 'steps.enter(request, { keys:',
        replace: 'steps.enter(request, { none:',
      },
      {
        module: 'mvcc/region-steps',
        find: 'checkRegion(this.storage, context, change)',
        replace: 'checkRegion(this.storage, context, {})',
      },
      { module: 'mvcc/request-scope', find: 'assert(this.holdsKey(key)', replace: 'assert(true' },
      {
        module: 'mvcc/indexes/schema-record',
        find: " || content.toString('latin1', prefixAt) !== prefix",
        replace: '',
      },
    ],
  },
  {
    id: 'forged-count-reported',
    description: "text in a queue's record of counts reaches the stats that a node gives its metrics",
    profile,
    edits: [{ module: 'queue/queue-survey', find: '!Number.isFinite(stat)', replace: 'false' }],
  },
];
