import { AsyncLocalStorage } from 'node:async_hooks';
import { TestCluster } from '@flotilla/test-harness';
import type { Job } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting, lostAnswer } from '../faulty-channels.ts';
import { countingWrites, empty, never, pass, processOf } from './queue-processes.ts';

const jobsOf = (count: number, name = 'job') => Array.from({ length: count }, (_, at) => ({ value: `${name} ${at}` }));

test('a signal is aborted whenever it is asked, also before any timer has fired, and in a copy of the job', async () => {
  await using cluster = await TestCluster.start(1);
  const { queue, runtime } = processOf(cluster, 'blocked');
  await cluster.run(queue.addMany(jobsOf(3)));
  const signals: AbortSignal[] = [];
  const handler = (job: Job<string>) => signals.push({ ...job }.signal) && never();
  queue.work(handler, { concurrency: 3, leaseMs: 1_000 });
  await pass(cluster, 3_000);
  expect(signals.map(({ aborted }) => aborted)).toEqual([false, false, false]);
  runtime.pause();
  await pass(cluster, 800);
  expect(signals[0]?.aborted).toBe(true);
  expect(signals[1]?.reason).toMatchObject({ code: 'unavailable' });
  expect(() => signals[2]?.throwIfAborted()).toThrow('not renewed in time');
});

test.each([1, 4])(
  'jobs that never began keep their attempts beside deadly ones, with %i slots',
  async (concurrency) => {
    await using cluster = await TestCluster.start(1);
    const { queue } = processOf(cluster, 'producer');
    await cluster.run(queue.addMany(jobsOf(60)));
    const deadly = ['job 22', 'job 30', 'job 41'];
    const calls = new Map<string, number[]>();
    let lives = 0;
    const start = (): void => {
      const { queue: own, runtime } = processOf(cluster, `worker ${lives++}`);
      let isDead = false;
      const handler = ({ attempt, value }: Job<string>): unknown => {
        if (isDead) return never();
        calls.set(value, [...(calls.get(value) ?? []), attempt]);
        if (value.endsWith('5') && calls.get(value)?.length === 1) throw new Error('busy');
        if (!deadly.includes(value)) return undefined;
        isDead = true;
        runtime.halt();
        start();
        return never();
      };
      own.work(handler, { concurrency, leaseMs: 500, backoffMs: 10, onError() {} });
    };
    start();
    await pass(cluster, 10_000);
    const failed = await cluster.run(queue.failed());
    expect(failed.map(({ value }) => value)).toEqual(deadly);
    for (const { attempts, value } of failed) expect(attempts).toBeLessThanOrEqual(calls.get(value)?.length ?? 0);
    expect(calls.size).toBe(60);
    expect(Math.max(...[...calls.values()].map(([first = 0]) => first))).toBeLessThanOrEqual(concurrency === 1 ? 1 : 2);
    expect(await cluster.run(queue.counts())).toEqual({ ...empty, failed: 3 });
  },
);

test.each([
  [1, 1],
  [2, 1],
  [3, 2],
])('with %i attempts and %i deaths, the jobs fill the slots of the next worker', async (attempts, deaths) => {
  await using cluster = await TestCluster.start(1);
  const { queue } = processOf(cluster, 'heir');
  await cluster.run(queue.addMany(jobsOf(100)));
  const options = { concurrency: 100, attempts, leaseMs: 500 };
  for (let death = 0; death < deaths; death += 1) {
    const { queue: own, runtime } = processOf(cluster, `worker ${death}`);
    own.work(never, options);
    await pass(cluster, 1_500);
    runtime.halt();
  }
  const begun = new Set<string>();
  queue.work(({ value }) => begun.add(value) && never(), options);
  await pass(cluster, 1_500);
  expect(begun.size).toBe(100);
});

test('more poison jobs than a round reads run one at a time, and hide no new job', async () => {
  await using cluster = await TestCluster.start(1);
  const { queue } = processOf(cluster, 'producer');
  await cluster.run(queue.addMany(jobsOf(1_030)));
  const options = { concurrency: 1_030, attempts: 2, leaseMs: 1_000 };
  for (const name of ['first', 'second']) {
    const { queue: own, runtime } = processOf(cluster, name);
    own.work(never, options);
    await pass(cluster, 1_500);
    runtime.halt();
  }
  const begun: string[] = [];
  queue.work(({ value }) => begun.push(value) && never(), options);
  await pass(cluster, 1_500);
  await cluster.run(queue.add('new'));
  await pass(cluster, 100);
  expect(begun).toEqual(['job 0', 'new']);
  expect((await cluster.run(queue.survey())).oldestWaitingMs).toBeLessThan(1_600);
});

test('a closing worker records its last job after an outage, or says that it could not', async () => {
  await using cluster = await TestCluster.start(1);
  let isCut = false;
  const through = intercepting('', (send) => (isCut ? Promise.resolve(lostAnswer) : send()));
  const { queue } = processOf(cluster, 'worker', { through, config: { timeoutMs: 300, requestTimeoutMs: 300 } });
  const closeInOutage = async (outageMs: number): Promise<string> => {
    const errors: unknown[] = [];
    await cluster.run(queue.add('ada'));
    const handler = (): Promise<void> => {
      isCut = true;
      cluster.clock.timers.after(outageMs, () => (isCut = false));
      return cluster.clock.timers.sleep(1_000);
    };
    const worker = queue.work(handler, { leaseMs: 1_000, onError: (error) => errors.push(error) });
    await pass(cluster, 500);
    await cluster.run(worker.close());
    return String(errors);
  };
  expect(await closeInOutage(3_000)).not.toContain('without recording');
  expect(await cluster.run(queue.counts())).toEqual(empty);
  expect(await closeInOutage(60_000)).toContain('closed without recording the end of a job');
});

test("a wrapped handler may await its worker's close, and each job begins in the context of work()", async () => {
  await using cluster = await TestCluster.start(1);
  const { queue } = processOf(cluster, 'worker');
  await cluster.run(queue.addMany(jobsOf(3)));
  const storage = new AsyncLocalStorage<string>();
  const seen: unknown[] = [];
  const handler = async ({ value }: Job<string>): Promise<void> => {
    seen.push(storage.getStore());
    storage.enterWith(value);
    await queue.counts();
    if (value === 'job 2') seen.push(await worker.close().then(() => 'went on'));
  };
  const timed = (job: Job<string>): Promise<void> => {
    const running = handler(job);
    void running.then(() => {});
    return running;
  };
  const worker = storage.run('program', () => queue.work(timed));
  await pass(cluster, 500);
  storage.disable();
  expect(seen).toEqual(['program', 'program', 'program', 'went on']);
  expect(await cluster.run(queue.counts())).toEqual(empty);
});

test('a job writes no more beside 500 running jobs than beside 10, and those return with their values', async () => {
  await using cluster = await TestCluster.start(1);
  const bytesOfJobBeside = async (running: number): Promise<number> => {
    const { counts, through } = countingWrites();
    const { client, runtime } = processOf(cluster, `worker ${running}`, { through });
    const queue = client.queue<string>(`beside ${running}`);
    await cluster.run(queue.addMany(jobsOf(running)));
    queue.work(({ value }) => value === 'short' || never(), { concurrency: running + 1, leaseMs: 1_000 });
    await pass(cluster, 1_500);
    counts.bytes = 0;
    for (let job = 0; job < 10; job += 1) await cluster.run(queue.add('short')).then(() => pass(cluster, 50));
    runtime.halt();
    return counts.bytes / 10;
  };
  const few = await bytesOfJobBeside(10);
  expect(await bytesOfJobBeside(500)).toBeLessThan(1.5 * few);
  const values: string[] = [];
  const queue = processOf(cluster, 'heir').client.queue<string>('beside 500');
  queue.work(({ value }) => values.push(value), { concurrency: 500 });
  await pass(cluster, 1_500);
  expect(new Set(values)).toEqual(new Set(jobsOf(500).map(({ value }) => value)));
  expect(await cluster.run(queue.counts())).toEqual(empty);
});

test('the pages of a lease live by the time of its main record, and end with their jobs', async () => {
  await using cluster = await TestCluster.start(1);
  const { client, queue } = processOf(cluster, 'worker');
  const records = client.collection<{ untilMs: number }>('queue:mails');
  await cluster.run(queue.addMany(jobsOf(40).map((job) => ({ ...job, id: job.value }))));
  const handler = ({ value }: Job<string>) => cluster.clock.timers.sleep(4_000 + 10 * Number(value.slice(4)));
  queue.work(handler, { concurrency: 40, leaseMs: 200 });
  await pass(cluster, 3_900);
  const timesOfLease = async (): Promise<number[]> => {
    const times: number[] = [];
    for await (const { value } of records.scan({ prefix: 'lease/' })) times.push(value.untilMs);
    return times;
  };
  const [mainMs = 0, ...pagesMs] = await cluster.run(timesOfLease());
  expect(pagesMs.map((ms) => ms < mainMs - 200)).toEqual([true, true]);
  expect(await cluster.run(queue.counts())).toEqual({ ...empty, active: 40 });
  await pass(cluster, 1_000);
  expect(await cluster.run(timesOfLease())).toEqual([]);
});
