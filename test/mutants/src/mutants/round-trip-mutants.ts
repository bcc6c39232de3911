import type { Mutant } from '../mutant.ts';

/** Bugs in the steps that save round trips: timestamps that leaders fetch, preconditions, and lookups that a store follows. */
export const roundTripMutants: readonly Mutant[] = [
  {
    id: 'write-committed-at-its-name',
    description: 'a leader commits a single write after its old name, and not after a fresh timestamp',
    profile: 'collections',
    edits: [
      { module: 'mvcc/entries/entry-writer', find: 'laterOf(calledAt, start)', replace: 'start' },
      { module: 'mvcc/committer/step-timestamps', find: 'readUpTo <= from + maxComputedLead', replace: 'true' },
    ],
  },
  {
    id: 'precondition-unchecked',
    description: 'a store takes an entry or a row for absent because a prewrite assumes so',
    profile: 'everything',
    edits: [{ module: 'mvcc/steps/prewrite', find: 'mutation.presumed !== undefined &&', replace: 'false &&' }],
  },
  {
    id: 'offered-job-taken-twice',
    description: 'a worker takes the job that its watch has brought, although another worker was first',
    profile: 'queues',
    edits: [{ module: 'mvcc/steps/prewrite', find: 'mutation.presumed !== undefined &&', replace: 'false &&' }],
  },
  {
    id: 'miss-trusts-dropped-index',
    description: 'a lookup that finds no row does not check that its index still exists',
    profile: 'everything',
    edits: [{ module: 'collection/indexes/unique-lookup', find: 'pair.commitTs === catalogCommit', replace: 'true' }],
  },
  {
    id: 'unanswered-read-taken-for-absent',
    description: 'a client takes a get for which a batch has brought no answer for one of an absent key',
    profile: 'scenes',
    edits: [
      {
        module: 'txn-client/read/turn-reads',
        find: 'return reads.slice(responses.length);',
        replace:
          "return reads.slice(responses.length).filter((read) => read.type !== 'get' || read.resolve({ notFound: true }, region, read.at));",
      },
    ],
  },
  {
    id: 'followed-entry-from-the-future',
    description: "a store follows a snapshot's rows to the latest entries",
    profile: 'everything',
    edits: [
      {
        module: 'mvcc/indexes/followed-rows',
        find: '{ key, version, passLocks',
        replace: '{ key, version: 2n ** 64n - 1n, passLocks',
      },
    ],
  },
];
