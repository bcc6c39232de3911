import type { Mutant } from '../mutant.ts';

const profile = 'nearby';

/** Bugs of the reads with `maxStaleMs`: a snapshot that is too old, torn, or older than what its client knows. */
export const nearbyMutants: readonly Mutant[] = [
  {
    id: 'replica-ignores-age',
    description: 'a replica answers from a watermark of any age',
    profile,
    edits: [{ module: 'mvcc/nearby/replica-version', find: 'ageAt(arrival, watermark) <= maxAgeMs', replace: 'true' }],
  },
  {
    id: 'client-ignores-age',
    description: 'a client proposes a snapshot that has grown too old',
    profile,
    edits: [{ module: 'txn-client/nearby/known-watermarks', find: 'ageMs > maxAgeMs', replace: 'false' }],
  },
  {
    id: 'age-by-monotonic-clock',
    description: 'the age of a watermark is measured by the monotonic clock alone',
    profile,
    edits: [{ module: 'txn-format/staleness', find: ', later.wallMs - earlier.wallMs', replace: '' }],
  },
  {
    id: 'age-by-wall-clock',
    description: 'the age of a watermark is measured by the wall clock alone',
    profile,
    edits: [{ module: 'txn-format/staleness', find: ' later.monotonicMs - earlier.monotonicMs,', replace: '' }],
  },
  {
    id: 'watermark-before-its-entry',
    description: 'a replica uses a watermark before it has applied the entries that the watermark stands for',
    profile,
    edits: [
      { module: 'mvcc/nearby/replica-watermarks', find: 'watermark.logIndex <= appliedIndex', replace: 'watermark' },
    ],
  },
  {
    id: 'watermark-index-trails-write',
    description: 'a leader names an entry of the log that lies before a write which its watermark has waited for',
    profile,
    edits: [{ module: 'mvcc/watermark-round', find: 'needsIndex ? undefined', replace: 'false ? undefined' }],
  },
  {
    id: 'replica-reads-beyond-watermark',
    description: 'a replica reads at a timestamp that its watermark has not reached',
    profile,
    edits: [{ module: 'mvcc/nearby/replica-version', find: ' && version <= upTo', replace: '' }],
  },
  {
    id: 'replica-passes-lock',
    description: 'a replica overlooks the lock of a transaction that may be committed in the snapshot',
    profile,
    edits: [
      { module: 'mvcc/nearby/replica-records', find: 'mayBeLocked: () => true', replace: 'mayBeLocked: () => false' },
    ],
  },
  {
    id: 'replica-reads-collected',
    description: 'a replica reads a snapshot whose versions have been collected',
    profile,
    edits: [
      {
        module: 'mvcc/nearby/nearby-reads',
        find: 'laterOf(watermark.safePoint, readSafePoint(view).safePoint)',
        replace: '0n',
      },
    ],
  },
  {
    id: 'replica-returns-expired',
    description: 'a replica returns an entry that has expired since its snapshot',
    profile,
    edits: [
      { module: 'mvcc/nearby/replica-records', find: 'expiresAtMs <= this.#reading.leaderNowMs', replace: 'false' },
    ],
  },
  {
    id: 'replica-follows-beyond-watermark',
    description:
      "a replica follows the rows of an index into a region whose watermark has not reached the lookup's snapshot",
    profile,
    edits: [{ module: 'mvcc/nearby/nearby-reads', find: ' || watermark.upTo < version', replace: '' }],
  },
  {
    id: 'nearby-snapshot-torn',
    description: 'the reads of one call keep the different timestamps that their replicas have chosen',
    profile,
    edits: [
      { module: 'txn-client/read/nearby-snapshot', find: 'if (version !== this.version)', replace: 'if (false)' },
    ],
  },
  {
    id: 'own-write-forgotten',
    description: "a nearby read may be older than its client's write of the key",
    profile,
    edits: [{ module: 'txn-client/nearby/read-floor', find: 'this.#remember(fnv32(key), commit);', replace: ';' }],
  },
  {
    id: 'read-version-forgotten',
    description: 'a nearby read may be older than an entry that its client has read',
    profile,
    edits: [{ module: 'txn-client/nearby/seen-answers', find: 'floor.noteEntry(key, commitTs);', replace: ';' }],
  },
  {
    id: 'nearby-read-unguarded',
    description: 'a nearby read needs no permission for its keys',
    profile: 'hostile',
    edits: [{ module: 'server/access/nearby-fields', find: 'demandsOf(one, one, allows)', replace: '[]' }],
  },
];
