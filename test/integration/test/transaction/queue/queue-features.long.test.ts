import { TestCluster } from '@flotilla/test-harness';
import { type Job, PermanentError, type RunningJob, surveyQueues } from '@flotilla/transaction';
import { expect, onTestFinished, test, vi } from 'vitest';
import { empty, never, pass, processOf } from './queue-processes.ts';

test('each occurrence adds one job among three workers, also while their slots are busy, and an outage adds one', async () => {
  await using cluster = await TestCluster.start(1);
  const queues = ['a', 'b', 'c'].map((name) => processOf(cluster, name).queue);
  const { queue } = processOf(cluster, 'producer');
  const workers = queues.map((own) => own.work(never));
  await pass(cluster, 3_100 - (cluster.clock.clock.wallMs() % 1_000));
  await cluster.run(Promise.all(queues.map((own) => own.schedule('tick', { cron: '* * * * * *' }, 'first'))));
  await pass(cluster, 6_000);
  expect(await cluster.run(queue.counts())).toEqual({ ...empty, active: 3, waiting: 3 });
  await cluster.run(Promise.all(workers.map((worker) => worker.close({ timeoutMs: 0 }))));
  await pass(cluster, 10_000);
  await cluster.run(queue.schedule('tick', { cron: '* * * * * *' }, 'second'));
  const values: string[] = [];
  queue.work(({ value }) => values.push(value));
  await pass(cluster, 500);
  expect(values).toEqual([...Array(6).fill('first'), 'second']);
  const times = { nextAt: expect.any(Date), lastAt: expect.any(Date) };
  expect(await cluster.run(queue.schedules())).toEqual([
    { name: 'tick', cron: '* * * * * *', timeZone: 'UTC', value: 'second', ...times },
  ]);
  expect([await cluster.run(queue.unschedule('tick')), await cluster.run(queue.unschedule('tick'))]).toEqual([
    true,
    false,
  ]);
  await pass(cluster, 3_000);
  expect(values).toHaveLength(7);
});

test('an occurrence that was missed before the times are changed runs with the former value', async () => {
  await using cluster = await TestCluster.start(1);
  const { queue } = processOf(cluster, 'client');
  await cluster.run(queue.schedule('report', { cron: '* * * * * *' }, 'every second'));
  await pass(cluster, 2_500);
  await cluster.run(queue.schedule('report', { cron: '0 0 1 7 *' }, 'only in July'));
  const [schedule] = await cluster.run(queue.schedules());
  expect(schedule?.nextAt?.toISOString()).toMatch(/-07-01T00:00/);
  const values: string[] = [];
  queue.work(({ value }) => values.push(value));
  await pass(cluster, 3_000);
  expect(values).toEqual(['every second']);
});

test('only a job that has really failed for good gives a warning, which names the first error of an aggregate', async () => {
  await using cluster = await TestCluster.start(1);
  const { queue } = processOf(cluster, 'client');
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  const handler = async ({ value }: Job<string>): Promise<void> => {
    await cluster.clock.timers.sleep(300);
    throw new AggregateError([new Error(`${value} was refused`)]);
  };
  await cluster.run(queue.add('the first value', { id: 'row' }));
  queue.work(handler, { attempts: 1 });
  await pass(cluster, 100);
  await cluster.run(queue.add('the second value', { id: 'row', ifExists: 'replace' }));
  await pass(cluster, 1_000);
  expect(warn.mock.calls.map(([text]) => text)).toEqual([expect.stringContaining('the second value was refused')]);
});

test('a replaced job runs with its last value, whether it was delayed, active, failed or done', async () => {
  await using cluster = await TestCluster.start(1);
  const { client, queue } = processOf(cluster, 'client');
  const large = 'x'.repeat(600);
  const options = { id: 'row', ifExists: 'replace' } as const;
  const steps: string[] = [];
  const handler = async ({ attempt, value }: Job<string>): Promise<void> => {
    steps.push(`${value} ${attempt}`);
    await cluster.clock.timers.sleep(300);
    steps.push('end');
    if (value === 'fails') throw new PermanentError('no');
  };
  await cluster.run(queue.add('delayed', { ...options, at: new Date(cluster.clock.clock.wallMs() + 3_600_000) }));
  expect(await cluster.run(queue.counts())).toEqual({ ...empty, delayed: 1 });
  await cluster.run(queue.addMany(['skipped', large].map((value) => ({ value, ...options }))));
  queue.work(handler, { concurrency: 2, onError() {} });
  await pass(cluster, 100);
  await cluster.run(queue.add(`${large} skipped`, options));
  await cluster.run(client.transaction(async (tx) => tx.in(queue).add('fails', options)));
  for (const value of ['after failure', 'after done']) {
    await pass(cluster, 700);
    await cluster.run(queue.add(value, options));
  }
  await pass(cluster, 700);
  expect(steps).toEqual([large, 'fails', 'after failure', 'after done'].flatMap((value) => [`${value} 1`, 'end']));
  expect(await cluster.run(queue.counts())).toEqual(empty);
  expect(await cluster.run(client.collection('queue:mails').count({ prefix: 'job/' }))).toBe(0);
});

test('jobs of a bundle are replaced while they wait and while their worker dies', async () => {
  await using cluster = await TestCluster.start(1);
  const { queue, runtime } = processOf(cluster, 'first');
  const ids = await cluster.run(queue.addMany([...'abcdefgh'].map((value) => ({ value }))));
  const replace = (...numbers: number[]) =>
    cluster.run(queue.addMany(numbers.map((at) => ({ value: `new ${at}`, id: ids[at], ifExists: 'replace' }))));
  await replace(6, 7);
  queue.work(never, { concurrency: 8, leaseMs: 500 });
  await pass(cluster, 100);
  await replace(1, 2);
  runtime.halt();
  const values: string[] = [];
  processOf(cluster, 'second').queue.work(({ value }) => values.push(value));
  await pass(cluster, 1_500);
  expect(values.sort()).toEqual(['a', 'd', 'e', 'f', 'new 1', 'new 2', 'new 6', 'new 7']);
});

test('a long job is replaced in its page of the lease, and runs again', async () => {
  await using cluster = await TestCluster.start(1);
  const { queue } = processOf(cluster, 'client');
  const ids = await cluster.run(queue.addMany(Array.from({ length: 20 }, () => ({ value: 'old' }))));
  const values: string[] = [];
  const handler = ({ value }: Job<string>) => cluster.clock.timers.sleep(1_500).then(() => values.push(value));
  queue.work(handler, { concurrency: 20, leaseMs: 500 });
  await pass(cluster, 1_000);
  await cluster.run(queue.add('new', { id: ids[4], ifExists: 'replace' }));
  await pass(cluster, 2_500);
  expect(values).toEqual([...Array(20).fill('old'), 'new']);
  expect(await cluster.run(queue.counts())).toEqual(empty);
});

test('a rejected job fails its own call or transaction, and no other', async () => {
  await using cluster = await TestCluster.start(1);
  const { client, queue } = processOf(cluster, 'client');
  const options = { id: 'once', ifExists: 'reject' } as const;
  await cluster.run(queue.add('a', options));
  const calls = [
    queue.add('b', options),
    queue.add('beside'),
    queue.addMany([{ value: 'c' }, { value: 'd', ...options }]),
    client.transaction(async (tx) => {
      tx.in(client.collection('orders')).put('1', true);
      tx.in(queue).add('e', options);
    }),
  ];
  const codes = calls.map((call) =>
    call.then(
      () => 'added',
      ({ code }) => code,
    ),
  );
  expect(await cluster.run(Promise.all(codes))).toEqual(['duplicate', 'added', 'duplicate', 'duplicate']);
  expect(await cluster.run(client.collection('orders').count())).toBe(0);
  expect(await cluster.run(queue.counts())).toEqual({ ...empty, waiting: 2 });
});

test('a rate holds in every window across workers, and is used', async () => {
  await using cluster = await TestCluster.start(1);
  const queues = ['a', 'b', 'c'].map((name) => processOf(cluster, name).queue);
  await cluster.run(queues[0]!.addMany(Array.from({ length: 100 }, () => ({ value: '' }))));
  const starts: number[] = [];
  const handler = () => cluster.clock.timers.sleep(starts.push(cluster.world.nowMs) % 3 === 0 ? 700 : 0);
  for (const queue of queues) queue.work(handler, { concurrency: 4, rate: { jobs: 10, perMs: 1_000 } });
  await pass(cluster, 5_900);
  expect(starts).toHaveLength(60);
  expect(Math.min(...starts.slice(10).map((ms, at) => ms - starts[at]!))).toBeGreaterThanOrEqual(1_000);
});

test('a job over its time is aborted, uses an attempt and frees its slot; a postponed one uses none', async () => {
  await using cluster = await TestCluster.start(1);
  const { queue } = processOf(cluster, 'client');
  await cluster.run(queue.addMany(['hangs', 'later'].map((value) => ({ value, id: value }))));
  const jobs: Job<string>[] = [];
  const handler = (job: RunningJob<string>) => {
    jobs.push(job);
    if (job.value === 'hangs') return never();
    if (job.attempt === 1) throw new Error('busy');
    return job.postpone(1_000);
  };
  queue.work(handler, { timeoutMs: 200, attempts: 2, backoffMs: () => 100, onError() {} });
  await pass(cluster, 3_000);
  const runsOf = (id: string) => jobs.filter((job) => job.id === id);
  expect(runsOf('hangs').map(({ signal }) => signal.reason.name)).toEqual(['TimeoutError', 'TimeoutError']);
  expect(runsOf('later').map(({ attempt }) => attempt)).toEqual([1, 2, 2, 2]);
  expect(await cluster.run(queue.get('hangs'))).toMatchObject({
    state: 'failed',
    attempts: 2,
    lastError: { name: 'TimeoutError' },
  });
  expect(await cluster.run(queue.get('later'))).toMatchObject({
    state: 'delayed',
    attempts: 1,
    lastError: { message: 'busy' },
  });
});

test('a permanent error fails its job at once, is kept with its causes, and is a warning unless there is an onError', async () => {
  await using cluster = await TestCluster.start(1);
  const warning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  onTestFinished(() => warning.mockRestore());
  const { queue } = processOf(cluster, 'client');
  const cause = Object.assign(new RangeError('refused', { cause: 'by the peer' }), { code: 'ECONNREFUSED' });
  for (const onError of [undefined, () => {}]) {
    await cluster.run(queue.add('ada', { id: onError === undefined ? 'loud' : 'quiet' }));
    const worker = queue.work(() => Promise.reject(new PermanentError('no such address', { cause })), { onError });
    await pass(cluster, 100);
    await cluster.run(worker.close());
  }
  expect(warning.mock.calls).toEqual([
    [expect.stringMatching(/'loud'.*no such address/), expect.objectContaining({ code: 'FLOTILLA_JOB_FAILED' })],
  ]);
  expect((await cluster.run(queue.failed()))[0]).toMatchObject({
    attempts: 1,
    error: 'no such address',
    lastError: {
      name: 'PermanentError',
      stack: expect.stringContaining('queue-features.long.test.ts'),
      cause: { name: 'RangeError', code: 'ECONNREFUSED', cause: { message: 'by the peer' } },
    },
  });
});

test('get and list show each job in its state, page by page, and the survey has the age of the oldest', async () => {
  await using cluster = await TestCluster.start(1);
  const { client, queue } = processOf(cluster, 'client');
  const beganMs = cluster.clock.clock.wallMs();
  await cluster.run(queue.addMany(['done', 'fails'].map((value) => ({ value, id: value }))));
  const ids = await cluster.run(queue.addMany(Array.from({ length: 300 }, (_, at) => ({ value: String(at) }))));
  await cluster.run(queue.add('later', { id: 'later', delayMs: 60_000 }));
  await pass(cluster, 2_000);
  const handler = ({ value }: Job<string>) => (value === 'fails' ? Promise.reject(value) : value === 'done' || never());
  queue.work(handler, { concurrency: 70, attempts: 1, onError() {} });
  await pass(cluster, 1_000);
  const seconds = (date?: Date) => date && Math.round((date.getTime() - beganMs) / 1_000);
  const shown = async (id = '') => {
    const job = await cluster.run(queue.get(id));
    return job && [job.state, job.value, job.attempts, seconds(job.since), seconds(job.dueAt)];
  };
  expect(await shown('done')).toEqual(['done', undefined, 1, 2, undefined]);
  expect(await shown('fails')).toEqual(['failed', 'fails', 1, 2, undefined]);
  expect(await shown('later')).toEqual(['delayed', 'later', 0, 0, 60]);
  expect(await shown(ids[5])).toEqual(['active', '5', 0, 2, undefined]);
  expect(await shown(ids[299])).toEqual(['waiting', '299', 0, 0, undefined]);
  expect(await shown('unknown')).toBeUndefined();

  const listAll = async () => {
    const all: string[] = [];
    for await (const { id } of queue.list()) all.push(id);
    const first = await queue.list({ state: 'waiting', limit: 7 });
    const second = await queue.list({ state: 'waiting', limit: 7, after: first.at(-1)?.cursor });
    return { all, pages: [...first, ...second].map(({ id }) => id) };
  };
  expect(await cluster.run(listAll())).toEqual({
    all: [...ids.slice(70), 'later', ...ids.slice(0, 70), 'fails'],
    pages: ids.slice(70, 84),
  });
  expect(await cluster.run(surveyQueues(client))).toEqual([
    { name: 'mails', waiting: 230, delayed: 1, active: 70, failed: 1, oldestWaitingMs: expect.closeTo(3_000, -3) },
  ]);
});

test('wrong options are named, and nothing is stored', async () => {
  await using cluster = await TestCluster.start(1);
  const { client, queue } = processOf(cluster, 'client');
  const calls: [string, () => unknown][] = [
    ['at: must be a valid Date', () => queue.add('', { at: new Date(Number.NaN) })],
    ['either at or delayMs', () => queue.add('', { at: new Date(0), delayMs: 1 })],
    ['ifExists: needs an id', () => queue.add('', { ifExists: 'replace' })],
    ['ifExists: must be', () => queue.add('', { id: 'a', ifExists: 'update' as never })],
    ['is no valid pattern', () => queue.schedule('a', { cron: '61 * * * *' }, '')],
    ['has no occurrence', () => queue.schedule('a', { cron: '0 0 30 2 *' }, '')],
    ['cron: must be', () => queue.schedule('a', { cron: '2099-01-01T00:00:00' }, '')],
    ['timeZone: must be', () => queue.schedule('a', { cron: '@daily', timeZone: 'Mars/Olympus' }, '')],
    ['name: must be', () => queue.schedule('', { cron: '@daily' }, '')],
    ['state: must be', () => queue.list({ state: 'running' as never })],
    ['after: must be', () => queue.list({ after: 'an id' })],
    ['rate.jobs: must be', () => queue.work(never, { rate: { jobs: 0, perMs: 1 } })],
    ['timeoutMs: must be', () => queue.work(never, { timeoutMs: 2 ** 31 })],
  ];
  for (const [text, call] of calls) await expect(cluster.run((async () => await call())())).rejects.toThrow(text);
  expect(await cluster.run(client.queues())).toEqual([]);
});
