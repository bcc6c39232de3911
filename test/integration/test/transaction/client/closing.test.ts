import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { intercepting, lostAnswer } from '../faulty-channels.ts';
import { empty, never, pass, processOf } from '../queue/queue-processes.ts';

/** A client whose worker runs a job, with a lease that is not due for renewal. */
async function workingProgram(cluster: TestCluster, handle: () => Promise<unknown> = never) {
  const link = { isCut: false };
  const through = intercepting('', (send) => (link.isCut ? Promise.resolve(lostAnswer) : send()));
  const { client, queue } = processOf(cluster, 'worker', { through });
  await cluster.run(queue.add('ada'));
  const signals: AbortSignal[] = [];
  const worker = queue.work(({ signal }) => signals.push(signal) && handle(), { leaseMs: 600_000, onError() {} });
  await pass(cluster, 500);
  const msOf = async (call: Promise<unknown>): Promise<number> => {
    const startMs = cluster.world.nowMs;
    await cluster.run(call);
    return cluster.world.nowMs - startMs;
  };
  return { client, link, msOf, queue, signals, worker };
}

test('a worker waits for a long job while the cluster answers', async () => {
  await using cluster = await TestCluster.start(1);
  const { msOf, queue, signals, worker } = await workingProgram(cluster, () => cluster.clock.timers.sleep(12_000));
  expect(await msOf(worker.close())).toBeGreaterThan(11_000);
  expect([signals[0]?.aborted, await cluster.run(queue.counts())]).toEqual([false, empty]);
});

test('a worker, a transaction and their client wait for a silent cluster once', async () => {
  await using cluster = await TestCluster.start(1);
  const { client, link, msOf, signals, worker } = await workingProgram(cluster);
  const tx = await cluster.run(client.begin());
  await cluster.run(tx.getForUpdate('key'));
  link.isCut = true;
  expect([await msOf(worker.close()), await msOf(tx.rollback()), await msOf(client.close())]).toEqual([4_000, 0, 0]);
  expect(signals[0]?.aborted).toBe(true);
});

test.each([
  [undefined, 5_000],
  [20_000, 18_000],
  [700, 500],
])('a client that closes within %s ms gives its jobs %s ms, and then returns them', async (timeoutMs, jobMs) => {
  await using cluster = await TestCluster.start(1);
  const { client, msOf } = await workingProgram(cluster);
  const overMs = (await msOf(client.close({ timeoutMs }))) - jobMs;
  expect(overMs >= 0 && overMs < 100, `${overMs} ms`).toBe(true);
  const { queue } = processOf(cluster, 'other');
  expect(await cluster.run(Promise.resolve(queue.list()))).toMatchObject([{ state: 'waiting', attempts: 0 }]);
});

test('a client keeps to its time without a cluster', async () => {
  await using cluster = await TestCluster.start(1);
  const { client, link, msOf } = await workingProgram(cluster);
  link.isCut = true;
  expect(await msOf(client.close({ timeoutMs: 1_000 }))).toBeLessThan(1_100);
});
