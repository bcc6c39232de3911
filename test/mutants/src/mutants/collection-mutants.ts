import type { Mutant } from '../mutant.ts';

const profile = 'collections';

/** Bugs in collections: what a watch reports, what a repeated write does, and what expiry hides. */
export const collectionMutants: readonly Mutant[] = [
  {
    id: 'watermark-passes-lock',
    description: 'a watch goes past a lock that may still be committed before the watermark',
    profile,
    edits: [{ module: 'mvcc/watch/change-reads', find: 'if (errors.length > 0)', replace: 'if (false)' }],
  },
  {
    id: 'change-lost-at-split',
    description: 'after a split or an election a leader takes its own memory for the whole history',
    profile,
    edits: [{ module: 'mvcc/watch/watched-region', find: 'after >= (recent.recalledAfter ?? began)', replace: 'true' }],
  },
  {
    id: 'change-repeated-after-election',
    description: 'a new leader reports the changes of the last second again, and the watch passes them on',
    profile,
    edits: [
      {
        module: 'mvcc/watch/change-reads',
        find: 'this.#readHistory(request, recent)',
        replace: 'this.#readHistory({ ...request, after: after - (1000n << 18n) }, recent)',
      },
      { module: 'collection/watch/collection-watch', find: 'change.commitTs > after &&', replace: '' },
    ],
  },
  {
    id: 'change-delivered-twice',
    description: 'a resumed watch reports its last change again',
    profile,
    edits: [
      {
        module: 'collection/watch/collection-watch',
        find: 'change.startTs <= start',
        replace: 'change.startTs < start',
      },
    ],
  },
  {
    id: 'pushed-watermark-passes-lock',
    description: 'a leader pushes a watermark beyond an open lock',
    profile,
    edits: [{ module: 'mvcc/watch/region-feed', find: 'held.set(subscription, start);', replace: ';' }],
  },
  {
    id: 'pushed-watermark-not-protected',
    description: 'a leader pushes a watermark without raising its max read timestamp, and commits below it afterwards',
    profile,
    edits: [{ module: 'mvcc/watermark-round', find: 'steps.maxReadTs.raise(upTo);', replace: ';' }],
  },
  {
    id: 'pushed-watermark-passes-write',
    description: 'a leader pushes a watermark while a write below it is under way',
    profile,
    edits: [
      {
        module: 'mvcc/watermark-round',
        find: 'await steps.maxReadTs.beforeRange(',
        replace: 'void steps.maxReadTs.beforeRange(',
      },
    ],
  },
  {
    id: 'full-feed-drops-silently',
    description: 'a feed without room leaves a change out and does not say so',
    profile,
    edits: [
      {
        module: 'mvcc/watch/region-feed',
        find: 'client.addNotice(id, this.source, commit);',
        replace: ';',
      },
    ],
  },
  {
    id: 'log-read-from-its-end',
    description: 'a new leader looks for missed changes in the last entries of its log alone',
    profile,
    edits: [
      { module: 'raftstore/written-keys', find: '[since] :', replace: '[{ regionId, index: since.index + 3 }] :' },
    ],
  },
  {
    id: 'batch-cut-at-highest-watermark',
    description: 'a watch of several regions goes on as soon as one of them has',
    profile,
    edits: [
      {
        module: 'collection/watch/pushed-range',
        find: 'reduce(earlierOf',
        replace: 'reduce(laterOf',
      },
    ],
  },
  {
    id: 'feed-fills-gap',
    description: 'a feed takes two of its ranges in one region for one, with the keys between them',
    profile: 'everything',
    edits: [{ module: 'collection/watch/pushed-range', find: 'other?.range === span.range', replace: 'other' }],
  },
  {
    id: 'quiet-cursor-passes-change',
    description: 'a quiet feed gives a cursor of the present without waiting for the watermarks of its regions',
    profile: 'everything',
    edits: [
      {
        module: 'collection/watch/pushed-range',
        find: 'this.#wanted = laterOf(this.#wanted, upTo);',
        replace: 'this.#wanted = upTo; for (const span of this.#spans) span.upTo = laterOf(span.upTo, upTo);',
      },
    ],
  },
  {
    id: 'commit-given-by-halves',
    description: 'a feed ends an item in the middle of a commit, with the cursor of the whole',
    profile: 'everything',
    edits: [{ module: 'collection/watch/commit-feed', find: 'next.startTs === change.startTs', replace: 'false' }],
  },
  {
    id: 'increment-counted-twice',
    description: 'a write whose answer was lost is applied again',
    profile,
    edits: [{ module: 'mvcc/committer/entry-commit', find: "if (fate.type === 'unknown')", replace: 'if (true)' }],
  },
  {
    id: 'bounds-checked-before-sum',
    description: 'a leader holds the present number against the bounds of an increment, and not the sum',
    profile: 'everything',
    edits: [
      { module: 'txn-format/patches/patch', find: 'min <= sum', replace: 'min <= before' },
      { module: 'txn-format/patches/patch', find: 'sum <= max', replace: 'before <= max' },
    ],
  },
  {
    id: 'expired-key-returned',
    description: 'a read returns a key that has expired and is not swept yet',
    profile,
    edits: [
      { module: 'mvcc/reads/snapshot-reads', find: '!this.#hasExpired(response.value, request)', replace: 'true' },
    ],
  },
  {
    id: 'expiry-forgotten-by-new-leader',
    description: 'a new leader does not sweep the keys that were written before its term',
    profile,
    edits: [
      {
        module: 'mvcc/entries/region-sweeper',
        find: 'isMarkKey(record.key) ? userKeyOf(record.key) : undefined',
        replace: 'undefined',
      },
    ],
  },
];
