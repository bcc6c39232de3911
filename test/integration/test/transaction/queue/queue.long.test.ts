import { TestCluster } from '@flotilla/test-harness';
import type { Job } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting, lostAnswer } from '../faulty-channels.ts';
import { countingWrites, empty, never, pass, processOf } from './queue-processes.ts';

test("delays and retries go by the database's time, and a failed job can be listed and retried", async () => {
  await using cluster = await TestCluster.start(1);
  const [producer, consumer] = [processOf(cluster, 'producer'), processOf(cluster, 'consumer')];
  producer.runtime.clock.jumpWall(-3_600_000);
  consumer.runtime.clock.jumpWall(3_600_000);
  const runs: [attempt: number, second: number][] = [];
  const beganMs = cluster.world.nowMs;
  const handler = ({ attempt }: Job<string>): void => {
    runs.push([attempt, Math.floor((cluster.world.nowMs - beganMs) / 1_000)]);
    if (runs.length <= 3) throw new Error('no such mailbox');
  };
  const worker = consumer.queue.work(handler, { backoffMs: (attempt) => 2_000 * attempt, onError() {} });
  const id = await cluster.run(producer.queue.add('ada', { delayMs: 5_000 }));
  await pass(cluster, 6_000);
  expect(await cluster.run(producer.queue.counts())).toEqual({ ...empty, delayed: 1 });
  await pass(cluster, 6_000);
  expect(await cluster.run(producer.queue.failed())).toEqual([
    {
      id,
      value: 'ada',
      attempts: 3,
      error: 'no such mailbox',
      lastError: expect.any(Object),
      failedAt: expect.any(Date),
    },
  ]);
  expect(await cluster.run(Promise.all([producer.queue.retry(id), producer.queue.retry(id)]))).toContain(false);
  await pass(cluster, 500);
  expect(runs).toEqual([
    [1, 5],
    [2, 7],
    [3, 11],
    [1, 12],
  ]);
  await cluster.run(worker.close());
  expect(await cluster.run(producer.queue.counts())).toEqual(empty);
});

test('a job that kills its workers fails, and the jobs that died beside it do not', async () => {
  await using cluster = await TestCluster.start(1);
  const { queue } = processOf(cluster, 'producer');
  await cluster.run(queue.addMany(['ada', 'poison', 'bob'].map((value) => ({ value }))));
  const done: string[] = [];
  let deaths = 0;
  const start = (): void => {
    const { queue: own, runtime } = processOf(cluster, `worker ${deaths}`);
    const handler = async ({ value }: Job<string>): Promise<void> => {
      await runtime.timers.sleep(value === 'poison' ? 100 : 200);
      if (value !== 'poison') return void done.push(value);
      deaths += 1;
      runtime.halt();
      start();
      return never();
    };
    own.work(handler, { concurrency: 3, leaseMs: 1_000, onError() {} });
  };
  start();
  await pass(cluster, 10_000);
  expect({ deaths, done: done.sort() }).toEqual({ deaths: 3, done: ['ada', 'bob'] });
  expect(await cluster.run(queue.failed())).toMatchObject([
    { value: 'poison', attempts: 3, error: expect.stringContaining('worker died') },
  ]);
  expect(await cluster.run(queue.counts())).toEqual({ ...empty, failed: 1 });
});

test('a lease renews itself, and a worker that stood still is told that it has lost its job', async () => {
  await using cluster = await TestCluster.start(1);
  const [first, second] = [processOf(cluster, 'first'), processOf(cluster, 'second')];
  const [jobs, errors] = [[] as Job<string>[], [] as unknown[]];
  const handler = (job: Job<string>): Promise<never> => {
    jobs.push(job);
    return never();
  };
  await cluster.run(first.queue.add('ada'));
  first.queue.work(handler, { leaseMs: 1_000, onError: (error) => errors.push(error) });
  await pass(cluster, 500);
  const worker = second.queue.work(handler);
  await pass(cluster, 5_000);
  expect(jobs.map(({ signal }) => signal.aborted)).toEqual([false]);
  first.runtime.pause();
  await pass(cluster, 2_500);
  first.runtime.resume();
  await pass(cluster, 500);
  expect(jobs.map(({ attempt, signal }) => [attempt, signal.aborted])).toEqual([
    [1, true],
    [2, false],
  ]);
  expect(String(errors)).toMatch(/has lost a job.*leaseMs/);

  await cluster.run(worker.close({ timeoutMs: 1_000 }));
  expect(jobs[1]?.signal.aborted).toBe(true);
  expect(await cluster.run(second.queue.counts())).toEqual({ ...empty, waiting: 1 });
});

test('a worker outlives an outage, and a round whose outcome it never learns', async () => {
  await using cluster = await TestCluster.start(1);
  let isCut = false;
  let cuts = 0;
  const through = (inner: Parameters<ReturnType<typeof intercepting>>[0]) =>
    intercepting('', async (send, _count, request) => {
      if (isCut) return lostAnswer;
      const outcome = await send();
      if (!('mutations' in (request as object)) || ++cuts > 1) return outcome;
      isCut = true;
      return lostAnswer;
    })(inner);
  const { queue } = processOf(cluster, 'producer');
  await cluster.run(queue.add('ada'));
  const [attempts, codes] = [[] as number[], new Set<unknown>()];
  const worker = cluster
    .createTransactionClient('worker', { through })
    .queue('mails')
    .work(({ attempt }) => attempts.push(attempt), { onError: (error) => codes.add((error as { code: string }).code) });
  await pass(cluster, 30_000);
  isCut = false;
  await pass(cluster, 5_000);
  expect(attempts).toEqual([1]);
  expect(codes).toContain('outcomeUnknown');
  await cluster.run(worker.close());
  expect(await cluster.run(queue.counts())).toEqual(empty);
});

test('an idle worker reads nothing, and jobs that were taken ahead go back behind a slow one', async () => {
  await using cluster = await TestCluster.start(1);
  let scans = 0;
  const through = intercepting('KvScan', (send) => send().finally(() => scans++));
  const queue = cluster.createTransactionClient('client', { through }).queue<number>('mails');
  const begun: number[] = [];
  queue.work(({ value }) => (begun.push(value) === 30 ? never() : undefined));
  await pass(cluster, 2_000);
  scans = 0;
  await pass(cluster, 30_000);
  expect(scans).toBe(0);
  await cluster.run(queue.addMany(Array.from({ length: 100 }, (_, value) => ({ value }))));
  await pass(cluster, 1_000);
  expect(begun).toEqual([...Array(30).keys()]);
  expect(await cluster.run(queue.counts())).toEqual({ ...empty, waiting: 70, active: 1 });
});

test('a busy worker finds a job whose transaction began long before its commit', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client');
  const queue = db.queue<string>('mails');
  const slow = await cluster.run(db.begin());
  slow.in(queue).add('late');
  await pass(cluster, 2_000);
  await cluster.run(queue.addMany(Array.from({ length: 20 }, () => ({ value: 'other' }))));
  const begun: string[] = [];
  queue.work(({ value }) => cluster.clock.timers.sleep(500).finally(() => begun.push(value)));
  await pass(cluster, 1_200);
  await cluster.run(slow.commit());
  await pass(cluster, 4_000);
  expect(begun).toContain('late');
});

test('the workers of eight clients share the jobs with few conflicts, and write far fewer keys than there are jobs', async () => {
  await using cluster = await TestCluster.start(1);
  const { counts, through } = countingWrites();
  const queues = Array.from({ length: 8 }, (_, at) =>
    cluster.createTransactionClient(`c${at}`, { through }).queue('mails'),
  );
  const jobs = 10_000;
  await cluster.run(queues[0]!.addMany(Array.from({ length: jobs }, (_, value) => ({ value }))));
  const done: unknown[] = [];
  const handler = ({ value }: Job<unknown>) => cluster.clock.timers.sleep(10).then(() => done.push(value));
  const workers = queues.map((queue) => queue.work(handler, { concurrency: 8 }));
  // The slots alone would need 1,563 ms.
  await pass(cluster, 1_900);
  await cluster.run(Promise.all(workers.map((worker) => worker.close())));
  expect([done.length, new Set(done).size]).toEqual([jobs, jobs]);
  expect(counts.conflicts).toBeLessThan(counts.writes / 8);
  expect(counts.keys).toBeLessThan(jobs / 4);
});

test('the jobs of a bundle keep their values when one of them throws, and when their worker dies', async () => {
  await using cluster = await TestCluster.start(1);
  const [first, second] = [processOf(cluster, 'first'), processOf(cluster, 'second')];
  const large = 'x'.repeat(600);
  for (const values of [
    ['done', 'throws', 'a', large],
    ['done', 'b', `${large}y`],
  ]) {
    await cluster.run(first.queue.addMany(values.map((value) => ({ value }))));
  }
  const handler = ({ value }: Job<string>) =>
    value === 'throws' ? Promise.reject(value) : value === 'done' || never();
  first.queue.work(handler, { concurrency: 7, leaseMs: 1_000, attempts: 1, onError() {} });
  await pass(cluster, 100);
  first.runtime.halt();
  const values: string[] = [];
  second.queue.work(({ value }) => values.push(value));
  await pass(cluster, 3_000);
  expect(values.sort()).toEqual(['a', 'b', large, `${large}y`]);
  expect(await cluster.run(second.queue.failed())).toMatchObject([{ value: 'throws' }]);
  const records = cluster.createTransactionClient('reader').collection('queue:mails');
  for (const prefix of ['bundle/', 'job/']) expect(await cluster.run(records.count({ prefix }))).toBe(0);
});

test('a sole worker keeps the order after a conflict', async () => {
  await using cluster = await TestCluster.start(1);
  const { queue } = processOf(cluster, 'producer');
  const ids: string[] = [];
  for (let value = 0; value < 20; value += 1) ids.push(await cluster.run(queue.add(String(value))));
  let removal: Promise<boolean> | undefined;
  const through = intercepting('KvPrewrite', (send) => {
    removal ??= queue.remove(ids[0] as string);
    return removal.then(send);
  });
  const begun: number[] = [];
  const own = cluster.createTransactionClient('worker', { through }).queue('mails');
  own.work(({ value }) => cluster.clock.timers.sleep(60).then(() => begun.push(Number(value))));
  await pass(cluster, 3_000);
  expect(begun).toEqual([...ids.keys()].slice(1));
});

test('counts stay exact while jobs fall due, and read few records', async () => {
  await using cluster = await TestCluster.start(1);
  let pairs = 0;
  const through = intercepting('KvScan', async (send) => {
    const outcome = await send();
    if (outcome.type === 'answered') pairs += (outcome.response as { pairs: unknown[] }).pairs.length;
    return outcome;
  });
  const queue = cluster.createTransactionClient('client', { through }).queue<number>('mails');
  const delays = Array.from({ length: 600 }, (_, at) => 2_250 + 500 * at);
  const beganMs = cluster.world.nowMs;
  for (const delayMs of delays) await cluster.run(queue.add(0, { delayMs: beganMs + delayMs - cluster.world.nowMs }));
  for (const atMs of [2_000, 7_000, 64_000, 100_500]) {
    await pass(cluster, beganMs + atMs - cluster.world.nowMs);
    pairs = 0;
    const waiting = delays.filter((delayMs) => delayMs < atMs).length;
    expect(await cluster.run(queue.counts())).toEqual({ ...empty, waiting, delayed: 600 - waiting });
    expect(pairs).toBeLessThan(300);
  }
});
