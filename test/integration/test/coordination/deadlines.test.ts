import { AtomicCounter, create } from '@flotilla/coordination';
import { expect, test } from 'vitest';
import { connectProcess, startCoordinationCluster } from './coordination-cluster.ts';

test("calls have their caller's time, however long the store stands still", async () => {
  await using cluster = await startCoordinationCluster(1);
  const { backend, runtime } = connectProcess(cluster, 'client');
  const coordinator = await create({ backend, runtime });
  const limit = { timeoutMs: 120_000 };
  cluster.pause(cluster.nodes[0]!);
  const calls = Promise.all([
    coordinator.lock().acquire('one', { ...limit, ttlMs: 60_000 }),
    coordinator.lock().acquireAll(['two', 'three'], { ...limit, ttlMs: 60_000 }),
    coordinator.configCenter().set('key', 'value', limit),
    new AtomicCounter('visits', { backend, runtime }).add(1n, limit),
  ]);
  await cluster.run(Promise.race([calls, cluster.clock.timers.sleep(20_000)]));
  cluster.resume(cluster.nodes[0]!);
  await cluster.run(calls);
  await cluster.run(coordinator.close());
});

test("the steps of a call share the call's time, which the error names", async () => {
  await using cluster = await startCoordinationCluster(1);
  const { backend, runtime } = connectProcess(cluster, 'client');
  const config = (await create({ backend, runtime })).configCenter();
  const { version } = await cluster.run(config.set('key', 'first'));
  await cluster.run(config.set('key', 'second'));
  const range = backend.range.bind(backend);
  let afterRead = (): Promise<void> => runtime.timers.sleep(800);
  backend.range = (...args) => range(...args).finally(afterRead);
  const rollBack = () => cluster.run(config.rollback('key', version, { timeoutMs: 700 }), 850);
  await expect(rollBack()).rejects.toMatchObject({ code: 'timeout', message: expect.stringMatching(/within 700 ms/) });
  expect(await cluster.run(config.get('key'))).toMatchObject({ value: 'second' });
  afterRead = () => runtime.timers.sleep(300).then(() => cluster.pause(cluster.nodes[0]!));
  await expect(rollBack()).rejects.toThrow(/within 700 ms/);
  cluster.resume(cluster.nodes[0]!);
});
