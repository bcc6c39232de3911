import { TestCluster } from '@flotilla/test-harness';
import { createTransactionClient } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { slowCalls, timeoutMs } from './burst-kinds.ts';

test('of a burst that is too large, the first calls succeed and the others have no effect', async () => {
  await using cluster = await TestCluster.start(1);
  const { call, callMs, plain } = await slowCalls(cluster, 'update');
  const outcomes = await cluster.run(Promise.all(Array.from({ length: (10 * timeoutMs) / callMs }, call)));
  const done = outcomes.filter((outcome) => outcome === 'done').length;
  expect(done).toBeGreaterThan((0.6 * timeoutMs) / callMs);
  expect(outcomes).toEqual(outcomes.map((_, at) => (at < done ? 'done' : 'unavailable')));
  expect(await cluster.run(plain.count({ prefix: 'k' }))).toBe(done + 2);
});

test('without a limit, the calls of such a burst meet their deadlines together', async () => {
  await using cluster = await TestCluster.start(1);
  const { call } = await slowCalls(cluster, 'transaction', 1_000);
  expect(await cluster.run(Promise.all(Array.from({ length: 250 }, call)))).not.toContain('done');
});

test('the puts of a burst to one key keep their order, also when they use up the names for writes', async () => {
  await using cluster = await TestCluster.start(1);
  const options = cluster.transactionClientOptions('client');
  const scheduler = options.schedulerClient as Required<typeof options.schedulerClient>;
  const allocate = scheduler.allocateTimestamps.bind(scheduler);
  scheduler.allocateTimestamps = (count) => cluster.clock.timers.sleep(10).then(() => allocate(count));
  const rows = createTransactionClient(options).collection<number>('rows');
  await cluster.run(rows.put('k', -1));
  const puts: Promise<string>[] = [];
  while (puts.length < 600) {
    for (let n = 0; n < 30; n += 1) puts.push(rows.put('k', puts.length));
    await cluster.sleep(1);
  }
  const versions = await cluster.run(Promise.all(puts));
  expect(versions).toEqual([...versions].sort());
  expect(await cluster.run(rows.get('k'))).toBe(599);
});

test('any number of updates of one key get through, in order, and hold no other key up', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client', { config: { timeoutMs: 200 }, routing: { callsAtOnce: 2 } });
  const counts = db.collection<number>('counts');
  const raise = (count = 0) => cluster.clock.timers.sleep(20).then(() => count + 1);
  const updates = Promise.all(Array.from({ length: 20 }, () => counts.update('hot', raise)));
  await cluster.run(counts.put('cold', 1), 100);
  expect(await cluster.run(updates)).toEqual(Array.from({ length: 20 }, (_, at) => at + 1));
});

test('a scan that has waited gives its items in order, and ends with the error of its wait', async () => {
  await using cluster = await TestCluster.start(1);
  const rows = cluster.createTransactionClient('client', { routing: { callsAtOnce: 1 } }).collection('rows');
  await cluster.run(Promise.all(['a', 'b'].map((key) => rows.put(key, 1))));
  const caller = new AbortController();
  const [first, waiting, cancelled] = [rows.keys(), rows.keys(), rows.keys({ signal: caller.signal })];
  const steps = Promise.all([first.next(), waiting.next(), waiting.next(), waiting.next()]);
  const failure = cancelled.next().catch((error: unknown) => error);
  caller.abort();
  expect((await cluster.run(steps)).map(({ value }) => value)).toEqual(['a', 'a', 'b', undefined]);
  expect(await failure).toMatchObject({ code: 'cancelled' });
  expect(await cancelled.next()).toEqual({ done: true, value: undefined });
});

test('a burst of jobs without an answer fails within its timeout, and not one shared transaction after another', async () => {
  await using cluster = await TestCluster.start(1);
  const jobs = cluster.createTransactionClient('producer', { config: { timeoutMs } }).queue<number>('jobs');
  const addAll = (count: number) =>
    Promise.all(
      Array.from({ length: count }, (_, n) =>
        jobs.add(n).then(
          () => 'done',
          (error) => error.code,
        ),
      ),
    );
  expect(new Set(await cluster.run(addAll(2_500)))).toEqual(new Set(['done']));
  await cluster.stop(cluster.nodes[0]!);
  const startMs = cluster.world.nowMs;
  const [single] = await cluster.run(addAll(1));
  const singleMs = cluster.world.nowMs - startMs;
  const outcomes = await cluster.run(addAll(10_000), 20 * singleMs);
  expect(cluster.world.nowMs - startMs).toBeLessThan(3 * singleMs);
  expect(new Set([single, ...outcomes])).toEqual(new Set(['unavailable']));
  await cluster.restart(cluster.nodes[0]!);
  expect(await cluster.run(addAll(1))).toEqual(['done']);
  expect((await cluster.run(jobs.counts())).waiting).toBe(2_501);
});
