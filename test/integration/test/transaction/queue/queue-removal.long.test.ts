import { TestCluster } from '@flotilla/test-harness';
import type { Job } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting } from '../faulty-channels.ts';
import { empty, never, pass, processOf } from './queue-processes.ts';

/** The keys of the queue's collection, apart from its counts. */
async function keysLeft(cluster: TestCluster): Promise<string[]> {
  const read = async () => {
    const keys: string[] = [];
    for await (const key of processOf(cluster, 'reader').client.collection('queue:mails').keys()) keys.push(key);
    return keys;
  };
  return (await cluster.run(read())).filter((key) => !key.startsWith('count/'));
}

test("a dead worker's jobs are removed from its bundles and pages, and the others run", async () => {
  await using cluster = await TestCluster.start(1);
  const { client, queue } = processOf(cluster, 'client');
  const values = Array.from({ length: 20 }, (_, at) => String(at));
  const ids = await cluster.run(queue.addMany(values.map((value) => ({ value }))));
  await cluster.run(queue.add('x'.repeat(600), { id: 'large' }));
  const dying = processOf(cluster, 'dying');
  dying.queue.work(never, { concurrency: 21, leaseMs: 500 });
  await pass(cluster, 1_000);
  expect(await cluster.run(queue.remove('large'))).toBe(false);
  dying.runtime.halt();
  await pass(cluster, 1_000);
  expect([await cluster.run(queue.remove('large')), await cluster.run(queue.remove('large'))]).toEqual([true, false]);
  await cluster.run(client.transaction(async (tx) => ids.slice(0, 2).map((id) => tx.in(queue).remove(id))));
  expect(await cluster.run(queue.counts())).toEqual({ ...empty, waiting: 18 });
  const ran: string[] = [];
  queue.work(({ value }) => ran.push(value));
  await pass(cluster, 1_000);
  expect([ran, await keysLeft(cluster)]).toEqual([values.slice(2), []]);
});

test.each(['resolves', 'throws', 'dies'])(
  'a replacement is removed behind a job whose handler then %s',
  async (end) => {
    await using cluster = await TestCluster.start(1);
    const { queue } = processOf(cluster, 'client');
    const jobs: Job<string>[] = [];
    const handler = async (job: Job<string>): Promise<void> => {
      jobs.push(job);
      await cluster.clock.timers.sleep(300);
      if (end === 'throws') throw new Error('no');
    };
    await cluster.run(queue.add('today', { id: 'row' }));
    const first = processOf(cluster, 'worker');
    first.queue.work(handler, { leaseMs: 500, onError() {} });
    await pass(cluster, 100);
    await cluster.run(queue.add('x'.repeat(600), { id: 'row', ifExists: 'replace', delayMs: 86_400_000 }));
    expect([await cluster.run(queue.remove('row')), await cluster.run(queue.remove('row'))]).toEqual([true, false]);
    expect(await cluster.run(queue.get('row'))).toMatchObject({ state: 'active', value: undefined });
    await pass(cluster, 150);
    expect(jobs[0]?.signal.aborted).toBe(false);
    if (end === 'dies') first.runtime.halt();
    queue.work(handler);
    await pass(cluster, 3_000);
    expect([jobs.length, await cluster.run(queue.counts()), await keysLeft(cluster)]).toEqual([1, empty, []]);
  },
);

test.each(['named', 'bundled'])(
  'a worker begins %s jobs in their order while the first ones are removed',
  async (kind) => {
    await using cluster = await TestCluster.start(1);
    const { timers } = cluster.clock;
    const { queue } = processOf(cluster, 'client');
    const values = Array.from({ length: 200 }, (_, at) => String(1_000 + at));
    const ids = await cluster.run(
      queue.addMany(values.map((value) => ({ value, id: kind === 'named' ? value : undefined }))),
    );
    // Two jobs are removed during each round.
    const through = intercepting('KvPrewrite', (send) => timers.sleep(30).then(send));
    const ran: string[] = [];
    const removals = ids.slice(0, 150).map((id, at) => timers.sleep(15 * at).then(() => queue.remove(id)));
    processOf(cluster, 'worker', { through }).queue.work(({ value }) => ran.push(value), { concurrency: 2 });
    await pass(cluster, 1_000);
    expect(ran.length).toBeGreaterThan(0);
    const isRemoved = await cluster.run(Promise.all(removals));
    await pass(cluster, 5_000);
    expect(ran).toEqual(values.filter((_, at) => isRemoved[at] !== true));
  },
);

test.each(['resolves', 'throws', 'dies', 'has died'])('clear leaves nothing, where the worker %s', async (end) => {
  await using cluster = await TestCluster.start(1);
  const { queue } = processOf(cluster, 'client');
  const value = 'x'.repeat(600);
  // So many active jobs fill a page of the lease.
  const names = ['done', 'failed', ...Array.from({ length: 20 }, (_, at) => `active ${at}`), 'waiting'];
  await cluster.run(queue.addMany(names.map((name) => ({ value, id: `acme/${name}` }))));
  await cluster.run(queue.add(value, { id: 'acme/delayed', delayMs: 2_000 }));
  const handler = async ({ id }: Job<string>): Promise<void> => {
    if (id.includes('active')) await cluster.clock.timers.sleep(3_000);
    if (id === 'acme/failed' || (id !== 'acme/done' && end === 'throws')) throw new Error('no');
  };
  const worker = processOf(cluster, 'worker');
  worker.queue.work(handler, { attempts: 1, concurrency: 20, leaseMs: 500, onError() {} });
  await pass(cluster, 1_000);
  expect(await cluster.run(queue.counts())).toEqual({ waiting: 1, delayed: 1, active: 20, failed: 1 });
  if (end === 'has died') worker.runtime.halt();
  await pass(cluster, 700);
  const clear = () => cluster.run(queue.clear({ prefix: 'acme/' }));
  expect([await clear(), await clear()]).toEqual([23, 0]);
  if (end === 'dies') worker.runtime.halt();
  const ran: string[] = [];
  queue.work(({ id }) => ran.push(id));
  await pass(cluster, 3_000);
  expect([ran, await cluster.run(queue.counts()), await keysLeft(cluster)]).toEqual([[], empty, []]);
});

test('a slow clear that was given up is repeated, and gets through while workers keep moving its jobs', async () => {
  await using cluster = await TestCluster.start(1);
  const controller = new AbortController();
  const through = intercepting('KvPrewrite', (send) =>
    cluster.clock.timers
      .sleep(30)
      .then(send)
      .finally(() => controller.abort()),
  );
  const { queue } = processOf(cluster, 'client');
  const slow = processOf(cluster, 'eraser', { through }).queue;
  await cluster.run(queue.addMany(Array.from({ length: 150 }, (_, at) => ({ value: '', id: `acme/${at}` }))));
  const clearing = cluster.run(slow.clear({ prefix: 'acme/', signal: controller.signal }));
  await expect(clearing).rejects.toMatchObject({ code: expect.stringMatching(/cancelled|outcomeUnknown/) });
  expect(await cluster.run(queue.counts())).toEqual({ ...empty, waiting: 86 });
  for (const name of ['one', 'other'])
    processOf(cluster, name).queue.work((job) => cluster.clock.timers.sleep(10).then(() => job.postpone(0)));
  expect(await cluster.run(slow.clear({ prefix: 'acme/' }))).toBe(86);
  await pass(cluster, 1_000);
  expect([await cluster.run(queue.counts()), await keysLeft(cluster)]).toEqual([empty, []]);
});

test('a transaction removes and adds jobs in its order, and only if it commits', async () => {
  await using cluster = await TestCluster.start(1);
  const { client, queue } = processOf(cluster, 'client');
  await cluster.run(queue.addMany(['gone', 'anew', 'kept'].map((id) => ({ value: 'old', id, delayMs: 60_000 }))));
  const givenUp = client.transaction(async (tx) => {
    tx.in(queue).remove('kept');
    tx.in(queue).remove('');
  });
  await expect(cluster.run(givenUp)).rejects.toThrow('id: must be');
  await cluster.run(
    client.transaction(async (tx) => {
      const jobs = tx.in(queue);
      for (const id of ['gone', 'anew', 'unknown', jobs.add('taken back')]) jobs.remove(id);
      jobs.add('new', { id: 'anew', ifExists: 'reject' });
    }),
  );
  const jobs = await cluster.run(Promise.resolve(queue.list()));
  expect(jobs.map(({ id, value }) => `${id} ${value}`)).toEqual(['anew new', 'kept old']);
  expect(await cluster.run(queue.counts())).toEqual({ ...empty, waiting: 1, delayed: 1 });
});

test('records that a worker cannot read are named once, and stop no job', async () => {
  await using cluster = await TestCluster.start(1);
  const { client, queue } = processOf(cluster, 'client');
  const records = client.collection('queue:mails', { values: 'text' });
  const spoiled = await cluster.run(queue.add('spoiled'));
  const garbage = { [`due/${spoiled}`]: '{', 'due/0': '{}', 'due/note': '{}', 'lease/note': '{}', rate: '{}' };
  for (const [key, text] of Object.entries(garbage)) await cluster.run(records.put(key, text));
  await cluster.run(queue.add('before'));
  const values: string[] = [];
  const errors: string[] = [];
  const onError = (error: unknown) => errors.push(/the key '(.*?)'/.exec((error as Error).message)?.[1] ?? `${error}`);
  queue.work(({ value }) => values.push(value), { rate: { jobs: 10, perMs: 100 }, onError });
  await pass(cluster, 3_000);
  await cluster.run(queue.add('after', { delayMs: 500 }));
  await pass(cluster, 3_000);
  expect([values, errors.sort()]).toEqual([['before', 'after'], Object.keys(garbage).sort()]);
});

test.each([
  ['bytes that are no text', 'due/', Buffer.of(0xff)],
  ['a time for its id that cannot be stored', 'due/', '{"bytes":2,"text":"\\"\\"","keepIdMs":-1}'],
  ['more jobs than a bundle has', 'due/', '{"jobs":1e10}'],
  ['a value that is no text', 'bundle/', '[{"bytes":1,"text":5}]'],
])('a record with %s is named, and stops no other job', async (_, prefix, content) => {
  await using cluster = await TestCluster.start(1);
  const { client, queue } = processOf(cluster, 'client');
  const [first] = await cluster.run(queue.addMany(['a', 'b', 'c'].map((value) => ({ value }))));
  await cluster.run(client.collection('queue:mails', { values: 'bytes' }).put(prefix + first, Buffer.from(content)));
  await cluster.run(queue.add('behind'));
  const values: string[] = [];
  const errors: string[] = [];
  queue.work(({ value }) => values.push(value), { onError: (error) => errors.push((error as Error).message) });
  await pass(cluster, 1_000);
  expect([values, errors.filter((text) => text.includes(prefix + first)).length]).toEqual([['behind'], 1]);
});
