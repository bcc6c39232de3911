import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { intercepting } from '../faulty-channels.ts';
import { countingWrites, empty, never, pass, processOf } from './queue-processes.ts';

test('schedules that a worker cannot compute or read are named once, stay due, and stop no other', async () => {
  await using cluster = await TestCluster.start(1);
  const { client, queue } = processOf(cluster, 'client');
  const records = client.collection('queue:mails', { values: 'text' });
  // These are more than one transaction takes.
  const foreign = Array.from({ length: 130 }, (_, at) => `foreign ${at}`);
  const store = async (name: string, spoil: (text: string) => string) => {
    await queue.schedule(name, { cron: '* * * * * *' }, name);
    await records.put(`schedule/${name}`, spoil((await records.get(`schedule/${name}`)) as string));
  };
  await cluster.run(Promise.all(foreign.map((name) => store(name, (text) => text.replace('UTC', 'Mars/Olympus')))));
  await cluster.run(store('garbage', () => '{'));
  await pass(cluster, 3_100 - (cluster.clock.clock.wallMs() % 1_000));
  await cluster.run(store('sound', (text) => text));
  const values: string[] = [];
  const errors: string[] = [];
  queue.work(({ value }) => values.push(value), { onError: (error) => errors.push((error as Error).message) });
  await pass(cluster, 4_500);
  expect(values).toEqual(Array(4).fill('sound'));
  expect(errors).toHaveLength(131);
  expect(errors).toContainEqual(expect.stringMatching(/schedule 'foreign 7'.*does not know 'Mars\/Olympus'/));
  expect(errors).toContainEqual(expect.stringContaining('schedule/garbage'));

  await cluster.run(records.delete('schedule/garbage'));
  await cluster.run(queue.unschedule('sound'));
  await cluster.run(queue.schedule('foreign 7', { cron: '0 0 1 7 *', timeZone: 'UTC' }, 'only in July'));
  await pass(cluster, 1_000);
  expect(values.slice(4)).toEqual(['foreign 7']);
});

test('three workers compute and write no more of a crowd of schedules than one does', async () => {
  const night = async (workers: number) => {
    await using cluster = await TestCluster.start(1);
    const { queue } = processOf(cluster, 'producer');
    const names = Array.from({ length: 300 }, (_, at) => String(at));
    await cluster.run(Promise.all(names.map((name) => queue.schedule(name, { cron: '*/5 * * * * *' }, name))));
    await pass(cluster, 5_100 - (cluster.clock.clock.wallMs() % 5_000));
    const { counts, through } = countingWrites('schedule/');
    const values: string[] = [];
    for (let at = 0; at < workers; at += 1) {
      processOf(cluster, `worker ${at}`, { through }).queue.work(({ value }) => values.push(value), {
        concurrency: 50,
        onError: (error) => values.push(String(error)),
      });
    }
    await pass(cluster, 2_000);
    expect(values.sort()).toEqual(names.sort());
    return counts;
  };
  const [one, three] = [await night(1), await night(3)];
  expect(one).toMatchObject({ writes: 3, conflicts: 0 });
  expect(three).toMatchObject({ writes: 3, conflicts: 0 });
});

test('a worker that dies with the lock of a crowd of schedules delays them, and loses none', async () => {
  await using cluster = await TestCluster.start(1);
  const { queue } = processOf(cluster, 'producer');
  const names = [...'abcdefgh'];
  await cluster.run(Promise.all(names.map((name) => queue.schedule(name, { cron: '*/10 * * * * *' }, name))));
  await pass(cluster, 10_100 - (cluster.clock.clock.wallMs() % 10_000));
  const through = intercepting('KvPessimisticLock', (send) =>
    send()
      .finally(() => dying.runtime.halt())
      .then(never),
  );
  const dying = processOf(cluster, 'dying', { through });
  dying.queue.work(() => {});
  await pass(cluster, 100);
  const values: string[] = [];
  queue.work(({ value }) => values.push(value), { onError: (error) => values.push(String(error)) });
  await pass(cluster, 500);
  expect(values).toEqual([]);
  await pass(cluster, 4_000);
  expect(values).toEqual(names);
});

test('a worker that stands by takes over from one that has died', async () => {
  await using cluster = await TestCluster.start(1);
  const { queue } = processOf(cluster, 'producer');
  await pass(cluster, 1_100 - (cluster.clock.clock.wallMs() % 1_000));
  await cluster.run(queue.schedule('tick', { cron: '* * * * * *' }, ''));
  const workers = ['a', 'b'].map((name) => {
    const { counts, through } = countingWrites('schedule/');
    return { counts, ...processOf(cluster, name, { through }) };
  });
  const seconds: number[] = [];
  for (const own of workers) own.queue.work(({ scheduledAt }) => seconds.push(Number(scheduledAt) / 1_000));
  await pass(cluster, 1_050);
  expect(workers.map(({ counts }) => counts.conflicts).sort()).toEqual([0, 1]);
  workers.find(({ counts }) => counts.conflicts === 0)?.runtime.halt();
  await pass(cluster, 3_000);
  expect(seconds.map((second) => second - seconds[0]!)).toEqual([0, 1, 2, 3]);
});

test('a job tells the first occurrence that it stands for, in every attempt and after a retry', async () => {
  await using cluster = await TestCluster.start(1);
  const { queue } = processOf(cluster, 'client');
  await cluster.run(queue.schedule('report', { cron: '*/10 * * * * *' }, ''));
  const nextAt = (await cluster.run(queue.schedules()))[0]?.nextAt;
  await pass(cluster, 31_000 - (cluster.clock.clock.wallMs() % 10_000));
  const told: unknown[] = [];
  queue.work(({ scheduledAt }) => Promise.reject(told.push(scheduledAt)), { attempts: 2, backoffMs: 10, onError() {} });
  await pass(cluster, 500);
  const [job] = await cluster.run(Promise.resolve(queue.list()));
  await cluster.run(queue.retry(job!.id));
  await pass(cluster, 500);
  expect([job?.scheduledAt, ...told]).toEqual(Array(5).fill(nextAt));
  expect(await cluster.run(queue.counts())).toEqual({ ...empty, failed: 1 });
});

test('a schedule keeps its zone until another is given', async () => {
  await using cluster = await TestCluster.start(1);
  const { queue } = processOf(cluster, 'client');
  const zones: unknown[] = [];
  for (const timeZone of [undefined, 'Asia/Tokyo', undefined, 'UTC']) {
    await cluster.run(queue.schedule('nightly', { cron: '0 3 * * *', timeZone }, 'report'));
    zones.push((await cluster.run(queue.schedules()))[0]?.timeZone);
  }
  expect(zones).toEqual(['UTC', 'Asia/Tokyo', 'Asia/Tokyo', 'UTC']);
});
