import { setImmediate, setTimeout } from 'node:timers/promises';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import * as z from 'zod';
import { type Job, open, type Queue, type QueueWorker } from '../../src/index.ts';
import { closedAfterTest, databases, temporaryDirectory } from '../databases.ts';

const empty = { waiting: 0, delayed: 0, active: 0, failed: 0 };

/** Runs a worker until it has had so many jobs, and returns their values. */
async function take<Value, Input>(queue: Queue<Value, Input>, jobs: number): Promise<Value[]> {
  const values: Value[] = [];
  await new Promise((resolve) => {
    const worker = queue.work(({ value }) => values.push(value) === jobs && resolve(worker.close()));
  });
  return values;
}

describe.each(databases.slice(1))('a queue %s', (_, openDatabase) => {
  test('runs jobs in order, adds an id once, and commits jobs with data', async () => {
    const db = await openDatabase();
    const [mails, orders] = [db.queue<string>('mails'), db.collection('orders')];
    const large = 'x'.repeat(5_000);
    const [first] = await Promise.all([mails.add('a'), mails.add(large, { id: 'b' }), mails.add('again', { id: 'b' })]);
    expect(await mails.add('again', { id: first })).toBe(first);
    await mails.addMany([
      { value: 'c', id: 'c', keepIdMs: 0 },
      { value: 'removed', id: 'r' },
    ]);
    const order = (mail: string, isGivenUp: boolean) =>
      db.transaction(async (tx) => {
        tx.in(orders).put('1', mail);
        tx.in(mails).add(mail);
        tx.in(mails).add('again', { id: 'b' });
        if (isGivenUp) throw new Error('sold out');
      });
    await order('d', false);
    await expect(order('rolled back', true)).rejects.toThrow('sold out');
    const later = await mails.add('later', { delayMs: 3_600_000 });
    expect(await mails.counts()).toEqual({ ...empty, waiting: 5, delayed: 1 });
    expect([await mails.remove('r'), await mails.remove(later), await mails.remove('r')]).toEqual([true, true, false]);
    expect(await take(mails, 4)).toEqual(['a', large, 'c', 'd']);

    await mails.addMany([
      { value: 'again', id: 'b' },
      { value: 'anew', id: 'c' },
    ]);
    expect(await take(mails, 1)).toEqual(['anew']);
    expect(await mails.counts()).toEqual(empty);
    expect(await db.queues()).toEqual(['mails']);
  });
});

test('handlers may await the close of their own worker, while that of another worker waits for its jobs', async () => {
  const db = closedAfterTest(await open());
  const [mails, reports] = [db.queue('mails'), db.queue('reports')];
  const steps: string[] = [];
  await reports.add(1);
  const other = await new Promise<QueueWorker>((resolve) => {
    const worker = reports.work(async () => {
      resolve(worker);
      while (steps.length < 2) await setImmediate();
      for (let turn = 0; turn < 10; turn += 1) await setImmediate();
      steps.push('report');
    });
  });
  await mails.addMany([{ value: 1 }, { value: 2 }, { value: 3 }]);
  await new Promise((resolve) => {
    const stop = () => worker.close();
    const handler = async (): Promise<void> => {
      await mails.counts();
      await stop();
      steps.push('closed');
      await other.close();
      steps.push('other closed');
      resolve(worker.close());
    };
    const worker = mails.work(handler, { concurrency: 2 });
  });
  expect(steps).toEqual(['closed', 'closed', 'report', 'other closed', 'other closed']);
  expect(await mails.counts()).toEqual({ ...empty, waiting: 1 });
});

test('jobs that were added together keep their ids, values and order, however they are taken and removed', async () => {
  const db = closedAfterTest(await open());
  const mails = db.queue<string>('mails');
  const values = Array.from({ length: 200 }, (_, at) => String(at).padEnd(at === 70 ? 5_000 : 0, '.'));
  const ids = await mails.addMany(values.map((value, at) => ({ value, id: at === 150 ? 'named' : undefined })));
  expect(await db.collection('queue:mails').count()).toBeLessThan(20);
  const removed = [0, 63, 100, 102, 199];
  for (const at of removed) expect([await mails.remove(ids[at]!), await mails.remove(ids[at]!)]).toEqual([true, false]);
  await mails.addMany([5, 101, 198].map((at) => ({ value: 'again', id: ids[at] })));
  expect(await mails.counts()).toEqual({ ...empty, waiting: 195 });
  const left = values.filter((_, at) => !removed.includes(at));
  expect([...(await take(mails, 3)), ...(await take(mails, 90)), ...(await take(mails, 102))]).toEqual(left);
  expect(await mails.counts()).toEqual(empty);
  expect(await db.collection('queue:mails').count({ prefix: 'bundle/' })).toBe(0);
});

test('one worker keeps the order when a handler blocks the process', async () => {
  const queue = closedAfterTest(await open()).queue<number>('blocked');
  const values = Array.from({ length: 600 }, (_, value) => value);
  await queue.addMany(values.map((value) => ({ value })));
  const seen: number[] = [];
  await new Promise((resolve) => {
    const worker = queue.work(({ value }) => {
      if (value === 30) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 300);
      if (seen.push(value) === values.length) resolve(worker.close());
    });
  });
  expect(seen).toEqual(values);
});

test('a handler that blocks beyond its time has failed, and one that had ended before has not', async () => {
  const queue = closedAfterTest(await open()).queue<string>('blocked');
  await queue.addMany(['quick', 'blocks', 'blocks later'].map((value) => ({ value, id: value })));
  const handler = async ({ value }: Job<string>): Promise<void> => {
    if (value === 'blocks later') await null;
    if (value !== 'quick') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600);
  };
  queue.work(handler, { concurrency: 3, attempts: 1, timeoutMs: 500, onError() {} });
  await queue.drained();
  expect((await queue.failed()).map(({ id, lastError }) => [id, lastError.name])).toEqual([
    ['blocks', 'TimeoutError'],
    ['blocks later', 'TimeoutError'],
  ]);
});

test('a sleeping worker follows a faked Date', async () => {
  vi.useFakeTimers({ now: new Date('2030-01-01T00:00Z'), toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const queue = closedAfterTest(await open()).queue<string>('reminders');
  await queue.schedule('nightly', { cron: '0 3 * * *' }, 'nightly');
  await queue.addMany([{ value: 'first' }, { value: 'delayed', delayMs: 3_600_000 }]);
  const ran: [string, Date | undefined][] = [];
  queue.work(({ scheduledAt, value }) => ran.push([value, scheduledAt]));
  await queue.drained({ ignoreDelayed: true });
  // The worker goes to sleep after a last look, which follows its job by a second.
  await setTimeout(1_500);
  vi.setSystemTime(new Date('2030-01-01T04:00Z'));
  for (let looks = 0; looks < 400 && ran.length < 3; looks += 1) await setTimeout(50);
  expect(ran.slice(1)).toEqual([
    ['delayed', undefined],
    ['nightly', new Date('2030-01-01T03:00Z')],
  ]);
});

test('closing the database lets running jobs end, and the other jobs are there when it opens again', async () => {
  const directory = await temporaryDirectory();
  const db = await open(directory);
  await db.queue('mails').addMany([{ value: 1 }, { value: 2 }]);
  await new Promise((resolve) => {
    db.queue('mails').work(async () => {
      resolve(db.close());
      await db.collection('sent').put('1', true);
    });
  });
  expect(() => db.queue('mails').work(() => {})).toThrow('closed');
  const again = closedAfterTest(await open(directory));
  expect(await again.collection('sent').get('1')).toBe(true);
  expect(await again.queue('mails').counts()).toEqual({ ...empty, waiting: 1 });
});

test('takes the values and schemas of collections, and a job that no worker can read fails alone', async () => {
  const db = closedAfterTest(await open());
  const schema = z.object({ at: z.date(), tries: z.number().default(0) });
  const visits = db.queue('visits', { values: 'structured', schema });
  await expect(visits.add({ at: 1 as never })).rejects.toMatchObject({ code: 'invalidArgument', issues: [{}] });
  await db.queue('visits', { values: 'text' }).add('no CBOR', { id: 'odd' });
  await visits.add({ at: new Date(5) });
  const job = await new Promise<Job<{ at: Date; tries: number }>>((resolve) => {
    const worker = visits.work((one) => resolve(worker.close().then(() => one)), { attempts: 1, onError() {} });
  });
  expect(job.value).toEqual({ at: new Date(5), tries: 0 });
  expect(await visits.failed()).toMatchObject([{ id: 'odd', value: undefined, attempts: 1 }]);
});

test('names what is wrong with a call, and adds nothing then', async () => {
  const db = closedAfterTest(await open());
  const mails = db.queue('mails');
  await expect(mails.add(1, { delay: 5 } as never)).rejects.toThrow("unknown option 'delay'");
  await expect(mails.add(1, { delayMs: -1 })).rejects.toThrow('delayMs: must be');
  await expect(mails.add(1, { id: '' })).rejects.toThrow('id: must be');
  await expect(mails.addMany([{ value: 1 }, { value: 1n }])).rejects.toThrow('jobs[1]: value');
  await expect(mails.addMany([1] as never)).rejects.toThrow('jobs[0]: expected { value');
  expect(() => mails.work(() => {}, { concurrency: 0 })).toThrow('concurrency: must be');
  expect(() => db.queue('')).toThrow("a queue's name has");
  const refusing = db.queue('mails', { values: z.number().refine(async () => false) });
  await expect(db.transaction(async (tx) => tx.in(refusing).add(1))).rejects.toMatchObject({ code: 'invalidArgument' });
  const other = closedAfterTest(await open());
  await expect(other.transaction(async (tx) => tx.in(mails).add(1))).rejects.toThrow('another database');
  expect(await db.queues()).toEqual([]);
});
