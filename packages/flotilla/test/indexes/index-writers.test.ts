// A leader refuses some writes of clients of release 0.9 beside an index. No way in which this release writes may be taken for one of those.
import { describe, expect, test } from 'vitest';
import { open } from '../../src/index.ts';
import { closedAfterTest } from '../databases.ts';

type Task = { owner: string; due?: string | number };

async function indexedTasks() {
  const db = closedAfterTest(await open(':memory:'));
  const tasks = db.collection<Task>('tasks', { values: 'structured' });
  await tasks.createIndex('byOwner', { on: ['owner', 'due'], unique: true });
  await tasks.put('a', { owner: 'bob', due: 1 });
  return { db, tasks };
}

type Way = (parts: Awaited<ReturnType<typeof indexedTasks>>, task: Task) => Promise<unknown>;

const patchTo = (task: Task) => ({ set: task, remove: 'due' in task ? [] : (['due'] as const) });

const replacements: Record<string, Way> = {
  put: ({ tasks }, task) => tasks.put('a', task),
  update: ({ tasks }, task) => tasks.update('a', () => task),
  patch: ({ tasks }, task) => tasks.patch('a', patchTo(task)),
  batch: ({ tasks }, value) => tasks.batch([{ type: 'put', key: 'a', value }]),
  'a put in a transaction': ({ db, tasks }, task) => db.transaction(async (tx) => tx.in(tasks).put('a', task)),
  'a put under a lock': ({ db, tasks }, task) =>
    db.transaction(async (tx) => {
      await tx.in(tasks).getForUpdate('a');
      tx.in(tasks).put('a', task);
    }),
  'a patch in a transaction': ({ db, tasks }, task) =>
    db.transaction(async (tx) => tx.in(tasks).patch('a', patchTo(task))),
  'a patch beside a put': ({ db, tasks }, task) =>
    db.transaction(async (tx) => {
      tx.in(tasks).patch('a', patchTo(task));
      tx.in(tasks).put('b', { ...task, owner: 'eve' });
    }),
  'a patch in a transaction that is ended by hand': async ({ db, tasks }, task) => {
    await using tx = await db.begin();
    tx.in(tasks).patch('a', patchTo(task));
    await tx.commit();
  },
};

const removals: Record<string, Way> = {
  delete: ({ tasks }) => tasks.delete('a'),
  clear: ({ tasks }) => tasks.clear(),
  'a clear of the index': ({ tasks }) => tasks.by('byOwner').clear('ada'),
  'a delete in a transaction': ({ db, tasks }) => db.transaction(async (tx) => tx.in(tasks).delete('a')),
};

describe.each<[string, Task]>([
  ['a missing field', { owner: 'ada' }],
  ['a time with an offset', { owner: 'ada', due: '2027-02-01T09:00+02:00' }],
])('an entry whose row has %s', (_, task) => {
  test.each(Object.entries(replacements))('is written and replaced by %s', async (_, replace) => {
    const parts = await indexedTasks();
    // The catalog notes the first such row, so only a later write can leave its rows to the leader.
    for (const next of [task, { owner: 'bob', due: 2 }, task]) {
      await replace(parts, next);
      expect(await Array.fromAsync(parts.tasks.by('byOwner').keys(next.owner))).toEqual(['a']);
      expect(await parts.tasks.get('a')).toEqual(next);
    }
    expect(await parts.tasks.checkIndex('byOwner')).toMatchObject({ faults: [] });
  });

  test.each(Object.entries(removals))('is removed by %s', async (_, remove) => {
    const parts = await indexedTasks();
    await parts.tasks.put('a', task);
    await remove(parts, task);
    expect(await parts.tasks.get('a')).toBeUndefined();
    expect(await parts.tasks.checkIndex('byOwner')).toMatchObject({ indexed: 0, faults: [] });
  });
});
