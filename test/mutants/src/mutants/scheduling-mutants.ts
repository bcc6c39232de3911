import type { Mutant } from '../mutant.ts';

const profile = 'scheduling';

/** Bugs in where replicas and leaders are put, and in ids and timestamps. */
export const schedulingMutants: readonly Mutant[] = [
  {
    id: 'place-on-taken-store',
    description: 'a store that has a replica of a region gets another one',
    profile,
    edits: [
      {
        module: 'scheduler/checker/best-store',
        find: 'if (region.peers.some(({ storeId }) => storeId === store.id))',
        replace: 'if (false)',
      },
    ],
  },
  {
    id: 'remove-before-adding',
    description: 'a replica that moves is removed before the new one is there',
    profile,
    edits: [
      {
        module: 'scheduler/operator/operator-plan',
        find: 'return planOf(view, steps, passesLeadership ? [...moved',
        replace: 'return planOf(view, [...steps].reverse(), passesLeadership ? [...moved',
      },
    ],
  },
  {
    id: 'dead-replicas-stay',
    description: 'replicas on dead stores are not replaced',
    profile,
    edits: [
      {
        module: 'scheduler/checker/replica-checker',
        find: 'if (!view.settings.removeDownReplica)',
        replace: 'if (view.settings.removeDownReplica)',
      },
    ],
  },
  {
    id: 'timestamps-follow-the-clock',
    description: 'timestamps go back with the wall clock',
    profile,
    edits: [
      {
        module: 'scheduler/timestamp-oracle',
        find: 'this.#timeMs = former.mark;',
        replace: 'this.#timeMs = 0;',
      },
    ],
  },
  {
    id: 'timestamps-before-their-mark',
    description: 'timestamps are given out before their mark is durable',
    profile,
    edits: [
      {
        module: 'scheduler/timestamp-oracle',
        find: 'this.#mark = Math.min(this.#mark, mark);',
        replace: 'this.#mark = Number.POSITIVE_INFINITY; return Promise.resolve();',
      },
    ],
  },
  {
    id: 'served-processes-taken-for-dead',
    description: 'the ticks of dead processes span an opening that has served other processes',
    profile: 'scenes',
    edits: [
      { module: 'scheduler/alone-span', find: 'stored.until === mark ? stored.from : mark', replace: 'stored.from' },
    ],
  },
  {
    id: 'earlier-dead-processes-forgotten',
    description: 'an opening alone knows only of the death of the last process before it',
    profile: 'scenes',
    edits: [{ module: 'scheduler/alone-span', find: 'stored.until === mark ? stored.from : mark', replace: 'mark' }],
  },
  {
    id: 'ids-from-the-last-batch',
    description: 'a restart gives out ids of the batch that was under way again',
    profile,
    edits: [{ module: 'scheduler/id-allocator', find: 'encodeNumber(mark)', replace: 'encodeNumber(this.#mark)' }],
  },
];
