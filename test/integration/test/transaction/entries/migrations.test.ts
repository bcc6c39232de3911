import { TestCluster, userOf } from '@flotilla/test-harness';
import type { MigrationProgress } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting, lostAnswer } from '../faulty-channels.ts';
import { never, pass, processOf } from '../queue/queue-processes.ts';

const limitMs = 120_000;
const nothing = (): void => {};

test('of processes that start at once, one runs each step, and the others wait beyond the lease', async () => {
  await using cluster = await TestCluster.start(1);
  const events: string[] = [];
  const heard: MigrationProgress[] = [];
  const step = (name: string, ms: number) => async () => {
    events.push(`${name} begins`);
    await cluster.clock.timers.sleep(ms);
    events.push(`${name} ends`);
  };
  const steps = { 20270101120000: step('last', 10), 10: step('long', 3_000), 9: step('first', 10) };
  const calls = ['a', 'b', 'c'].map(async (name) => {
    const options = {
      leaseMs: 1_000,
      startsAfter: 0,
      onProgress: (progress: MigrationProgress) => heard.push(progress),
    };
    const { ran } = await processOf(cluster, name).client.migrate(steps, options);
    expect(events).toHaveLength(6);
    return ran;
  });
  expect((await cluster.run(Promise.all(calls), limitMs)).flat()).toHaveLength(3);
  expect(events).toEqual(['first', 'long', 'last'].flatMap((name) => [`${name} begins`, `${name} ends`]));
  const states = heard.filter(({ step }) => step === 10).map(({ state }) => state);
  expect(states.sort()).toEqual(['done', 'running', 'waiting', 'waiting']);
});

test('a killed step runs again, and until it is done an older program is told so', async () => {
  await using cluster = await TestCluster.start(1);
  const killed = processOf(cluster, 'killed');
  const { client } = processOf(cluster, 'next');
  void killed.client.migrate({ 1: nothing, 2: never }, { leaseMs: 1_000 });
  await pass(cluster, 500);
  killed.runtime.halt();
  const older = cluster.run(client.migrate({ 1: nothing }));
  await expect(older).rejects.toMatchObject({ code: 'outdated', message: expect.stringContaining('step 2 has begun') });
  expect(await cluster.run(client.migrate({ 1: never, 2: nothing }), 2_000)).toEqual({ version: 2, ran: [2] });
});

test('a step that was paused and taken over writes nothing more, in any way, and its process waits like any other', async () => {
  await using cluster = await TestCluster.start(1);
  const paused = processOf(cluster, 'paused');
  const other = processOf(cluster, 'other').client;
  const marks = paused.client.collection<{ n: number } | number>('marks');
  const indexed = paused.client.collection<{ n: number }>('indexed');
  await cluster.run(indexed.createIndex('n', { on: 'n' }).then(() => indexed.put('k', { n: 0 })));
  let outcomes: unknown[] = [];
  const stale = paused.client.migrate(
    {
      1: async ({ signal }) => {
        const open = await paused.client.begin();
        open.in(marks).put('mark', 1);
        paused.runtime.pause();
        await paused.runtime.timers.sleep(500);
        const writes = await Promise.allSettled([
          open.commit(),
          marks.put('mark', 1),
          marks.add(1),
          marks.batch([{ type: 'put', key: 'mark', value: 1 }]),
          indexed.put('k', { n: 1 }),
          indexed.update('k', () => ({ n: 1 })),
          indexed.dropIndex('n'),
          marks.increment('count'),
          marks.clear(),
          marks.rewrite('stale', () => 1),
          marks.createIndex('n', { on: 'n' }),
          paused.queue.add('stale'),
          paused.client.transaction(async (tx) => tx.put('plain', 'stale')),
        ]);
        await paused.runtime.timers.sleep(500);
        outcomes = [signal.aborted, ...writes.map((write) => write.status === 'rejected' && write.reason.code)];
      },
      2: never,
    },
    { leaseMs: 1_000 },
  );
  await pass(cluster, 100);
  await cluster.run(other.migrate({ 1: nothing, 2: () => other.collection('marks').put('mark', 2) }), limitMs);
  paused.runtime.resume();
  // The fence is that of the step, and not of its process.
  await cluster.run(marks.put('beside', 3));
  expect(await cluster.run(stale, limitMs)).toEqual({ version: 2, ran: [] });
  expect(outcomes).toEqual([true, 'conflict', ...Array(12).fill('fenced')]);
  expect((await cluster.run(marks.page())).entries.map(({ value }) => value)).toEqual([3, 2]);
});

test('a step that throws frees its place at once, and steps keep their order', async () => {
  await using cluster = await TestCluster.start(1);
  const { client } = processOf(cluster, 'a');
  const failure = new Error('no');
  await expect(cluster.run(client.migrate({ 1: nothing, 3: () => Promise.reject(failure) }))).rejects.toBe(failure);
  await expect(cluster.run(client.migrate({ 1: nothing, 4: nothing }))).rejects.toThrow('this program has no step 3');
  expect(await cluster.run(client.migrate({ 3: nothing }, { startsAfter: 1 }), 200)).toEqual({ version: 3, ran: [3] });
  await expect(cluster.run(client.migrate({ 2: nothing, 3: nothing }))).rejects.toThrow('step 2 has never run');
  await expect(cluster.run(client.migrate({ 4: () => client.migrate({}) }))).rejects.toThrow('wait for itself');
  await cluster.run(client.collection('migrations:default').put('state', { done: [1, 3] }));
  expect(await cluster.run(client.migrate({ 3: never }))).toEqual({ version: 3, ran: [] });
  await cluster.run(client.collection('migrations:default').put('state', { done: 3 }));
  await expect(cluster.run(client.migrate({}))).rejects.toThrow('should be like { "done": [1, 2] }');
});

test('a waiter can give up, and what a step has started goes on after the step', async () => {
  await using cluster = await TestCluster.start(1);
  const { client } = processOf(cluster, 'a');
  const { timers } = cluster.clock;
  let later: Promise<unknown> = Promise.resolve();
  const step = async () => {
    later = timers.sleep(2_000).then(() => client.collection('marks').put('late', 1));
    await timers.sleep(1_000);
  };
  const running = client.migrate({ 1: step });
  await pass(cluster, 100);
  const patience = new AbortController();
  timers.after(300, () => patience.abort());
  const waiting = processOf(cluster, 'b').client.migrate({ 1: never }, { signal: patience.signal });
  await expect(cluster.run(waiting, 400)).rejects.toMatchObject({ code: 'cancelled' });
  await cluster.run(running);
  await cluster.run(later);
});

test('a step runs once although the answers to its start and to its end stay away', async () => {
  await using cluster = await TestCluster.start(1);
  const sent = new Set<string>();
  const through = intercepting('KvWriteEntry', async (send, _count, request) => {
    const value = Buffer.from((request as { value: Uint8Array }).value).toString();
    const outcome = await send();
    sent.add(value);
    return value.includes('done') ? lostAnswer : outcome;
  });
  let runs = 0;
  const call = processOf(cluster, 'a', { through }).client.migrate({ 1: () => ++runs }, { timeoutMs: 500 });
  expect([await cluster.run(call, limitMs), runs, sent.size]).toEqual([{ version: 1, ran: [1] }, 1, 2]);
});

test('a user needs one collection for migrate, and only the collection itself for a rewrite', async () => {
  await using cluster = await TestCluster.start(1);
  const clientOf = (...user: [string, ('read' | 'write')[]?]) =>
    cluster.createTransactionClient(user.join(), { admit: userOf(cluster, ...user) });
  const owner = clientOf('migrations:shop');
  const step = () => owner.collection('migrations:shop').put('own', 1);
  expect(await cluster.run(owner.migrate({ 1: step }, { name: 'shop' }))).toEqual({ version: 1, ran: [1] });
  const reader = clientOf('migrations:shop', ['read']);
  expect(await cluster.run(reader.migrate({ 1: never }, { name: 'shop' }))).toEqual({ version: 1, ran: [] });
  const denial = { code: 'rejected', message: expect.stringContaining("needs read on collection 'migrations:") };
  await expect(cluster.run(reader.migrate({ 2: never }, { name: 'shop' }))).rejects.toMatchObject(denial);
  await expect(cluster.run(owner.migrate({ 1: never }))).rejects.toMatchObject(denial);
  const shop = clientOf('shop').collection<number>('shop');
  await cluster.run(shop.put('rope', 1));
  expect(await cluster.run(shop.rewrite('double', (n) => 2 * n))).toEqual({ read: 1, changed: 1 });
});

test('earlier programs start beside a compatible step that runs, has failed or is done, but not beside another', async () => {
  await using cluster = await TestCluster.start(1);
  const { client } = processOf(cluster, 'a');
  const start = (steps: Parameters<typeof client.migrate>[0]) => cluster.run(client.migrate(steps), 200);
  const failure = new Error('no');
  const failing = () => cluster.clock.timers.sleep(2_000).then(() => Promise.reject(failure));
  const running = client.migrate({ 1: nothing, 2: { run: failing, compatible: true } }).catch((error) => error);
  await pass(cluster, 500);
  expect(await start({ 1: never })).toEqual({ version: 1, ran: [] });
  expect(await cluster.run(running)).toBe(failure);
  expect(await start({ 1: never })).toEqual({ version: 1, ran: [] });
  // The latest run of a step counts.
  await expect(start({ 1: never, 2: () => Promise.reject(failure) })).rejects.toBe(failure);
  await expect(start({ 1: never })).rejects.toThrow(/step 2 has failed.*`flotilla migration take-back 2`/);
  await start({ 1: never, 2: { run: nothing, compatible: true } });
  expect(await start({ 1: never })).toEqual({ version: 2, ran: [] });
  await start({ 2: never, 3: { run: nothing, compatible: 2 } });
  expect(await start({ 2: never })).toEqual({ version: 3, ran: [] });
  await expect(start({ 1: never })).rejects.toMatchObject({ code: 'outdated' });
  await start({ 3: never, 4: nothing, 5: { run: nothing, compatible: true } });
  await expect(start({ 3: never })).rejects.toThrow('the data have been through step 4');
  // Release 0.5 reads `done` and `begun`, and ignores the rest.
  const state = await cluster.run(client.collection('migrations:default').get('state'));
  expect(state).toEqual({ done: [1, 2, 3, 4, 5], compatible: { 2: 0, 3: 2, 5: 0 } });
});

test('data that may lack removed steps are refused', async () => {
  await using cluster = await TestCluster.start(1);
  const { client } = processOf(cluster, 'a');
  const start = (name: string, step: number, startsAfter?: number) =>
    cluster.run(client.migrate({ [step]: nothing }, { name, startsAfter }));
  await expect(start('a', 7, 6)).rejects.toThrow('starts after step 6, but the data have been through no step');
  await start('a', 1);
  await start('a', 2);
  await expect(start('a', 7, 6)).rejects.toThrow('the data have been through step 2');
  await start('b', 6, 0);
  expect(await start('b', 9, 6)).toEqual({ version: 9, ran: [9] });
  await start('b', 9);
  for (const name of ['a', 'c']) await expect(start(name, 7)).rejects.toThrow('give the option startsAfter');
  expect(await start('c', 7, 0)).toEqual({ version: 7, ran: [7] });
});
