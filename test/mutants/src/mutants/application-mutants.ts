import type { Mutant } from '../mutant.ts';

const profile = 'application';

/** Bugs in pages, previous values, rewrites and migrations. */
export const applicationMutants: readonly Mutant[] = [
  {
    id: 'cursor-before-last-entry',
    description: 'a cursor lies before the last entry of its page, which the next page repeats',
    profile,
    edits: [{ module: 'collection/entries/pager', find: 'successorOf(rowKey)', replace: 'rowKey' }],
  },
  {
    id: 'cursor-behind-lookahead',
    description: 'a full page has its cursor behind the entry that it has looked ahead to',
    profile,
    edits: [
      {
        module: 'collection/entries/pager',
        find: 'examined += 1;',
        replace: 'examined += 1; last = pair;',
      },
    ],
  },
  {
    id: 'previous-stops-at-lock',
    description: 'a leader takes a key for absent if the record before a change is that of a lock',
    profile,
    edits: [{ module: 'mvcc/records/key-records', find: 'write === undefined || isData(write.kind)', replace: 'true' }],
  },
  {
    id: 'backlog-without-previous',
    description: 'a leader leaves the previous values out of the changes that a subscription has missed',
    profile,
    edits: [{ module: 'mvcc/watch/backlogs', find: 'write, withPrevious)', replace: 'write, false)' }],
  },
  {
    id: 'rewrite-forgets-its-end',
    description: 'a rewrite leaves no record of its end, so a step that runs again changes the entries again',
    profile,
    edits: [
      {
        module: 'collection/rewrite',
        find: 'entries.write(this.#recordKey,',
        replace: 'record.isFinished || entries.write(this.#recordKey,',
      },
    ],
  },
  {
    id: 'paused-step-writes-on',
    description: 'a step that another process has taken over goes on writing',
    profile,
    edits: [{ module: 'collection/collection-readers', find: 'this.addFence(fence);', replace: ';' }],
  },
  {
    id: 'paused-step-records-its-end',
    description: 'a process whose step was taken over sets the state back to that step',
    profile,
    edits: [{ module: 'collection/migration/migration', find: 'state.begun?.lease?.id === lease.id', replace: 'true' }],
  },
];
