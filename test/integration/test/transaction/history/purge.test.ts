import { MemoryDisk, MemoryEngine } from '@flotilla/engine';
import { SchedulerCore } from '@flotilla/scheduler';
import { TestCluster, type TestNode } from '@flotilla/test-harness';
import { clusterKeyOf, type PurgeOptions, purge } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { never, processOf } from '../queue/queue-processes.ts';

const lifetimeMs = 10_000;

function purged(cluster: TestCluster, options: PurgeOptions = { lifetimeMs }) {
  return cluster.run(purge(cluster.transactionClientOptions('purger'), options), 300_000);
}

/** Where a node has a text. */
async function placesOf({ kvEngine, raftEngine, snapshots }: TestNode, text: string): Promise<string[]> {
  const places = new Set<string>();
  for (const [place, engine] of Object.entries({ data: kvEngine, log: raftEngine })) {
    for (const { value } of await engine.scan({ start: new Uint8Array(0) })) {
      if (Buffer.from(value).includes(text)) places.add(place);
    }
  }
  for (const { name } of await snapshots.list()) {
    for await (const bytes of snapshots.read(name, 2 ** 20))
      if (Buffer.from(bytes).includes(text)) places.add('snapshot');
  }
  return [...places];
}

async function placesIn(cluster: TestCluster, text: string): Promise<string[]> {
  return (await cluster.run(Promise.all(cluster.nodes.map((node) => placesOf(node, text))))).flat();
}

test('a purge removes what is past its lifetime from data, logs and snapshots, and keeps the rest', async () => {
  await using cluster = await TestCluster.start(2, {
    config: { sentSnapshotMaxAgeMs: 600_000, snapshotGcIntervalMs: 600_000 },
  });
  const client = cluster.createTransactionClient('user');
  const put = (key: string, value: string) => cluster.run(client.transaction(async (tx) => tx.put(key, value)));
  for (const key of ['a', 'z']) await put(key, 'the old secret');
  await cluster.addPeer(await cluster.addNode());
  await cluster.orders.split(clusterKeyOf(Buffer.from('m')));
  for (const key of ['a', 'z']) await put(key, 'the recent one');
  await cluster.sleep(lifetimeMs + 1_000);
  await put('a', 'the present one');
  expect(await purged(cluster, {})).toMatchObject({ lifetimeMs: 600_000 });
  expect(await placesIn(cluster, 'the old secret')).toEqual(['data', 'data', 'data']);

  expect(await purged(cluster)).toMatchObject({ isHeldBack: false, stores: 3 });
  expect(await placesIn(cluster, 'the old secret')).toEqual([]);
  const past = await cluster.run(client.snapshot({ at: '9s' }));
  expect(Buffer.from((await cluster.run(past.get('a')))!).toString()).toBe('the recent one');
  await cluster.run(client.close());
});

test('a purge removes the values of finished jobs while a job that was added with them still runs', async () => {
  await using cluster = await TestCluster.start(1);
  const { queue } = processOf(cluster, 'worker');
  const values = ['a finished secret', 'the slow job', 'a finished secret', 'a finished secret'];
  const ids = await cluster.run(queue.addMany(values.map((value) => ({ value }))));
  queue.work(({ value }) => value === 'the slow job' && never(), { concurrency: values.length });
  await cluster.sleep(lifetimeMs + 1_000);
  expect(await placesIn(cluster, 'a finished secret')).toContain('data');

  expect(await purged(cluster)).toMatchObject({ isHeldBack: false });
  expect(await placesIn(cluster, 'a finished secret')).toEqual([]);
  expect(await cluster.run(queue.get(ids[1]!))).toMatchObject({ state: 'active', value: 'the slow job' });
});

test.each([
  { aheadMs: 3_600_000, wrongMs: 12_000, pauseMs: undefined },
  { aheadMs: 3_600_000, wrongMs: 12_000, pauseMs: 60_000 },
  { aheadMs: 15_000, wrongMs: 40_000, pauseMs: undefined },
])(
  'a purge names no time after a value that stays, if the clock was $aheadMs ms ahead (pause of the scheduler: $pauseMs)',
  async ({ aheadMs, pauseMs, wrongMs }) => {
    await using cluster = await TestCluster.start(1);
    const runtime = cluster.world.createRuntime('oracle');
    const engine = new MemoryEngine(new MemoryDisk());
    const open = () => cluster.run(SchedulerCore.open({ engine, runtime, looksAfterRegions: false }));
    await cluster.sleep(100_000);
    let core = await open();
    Object.assign(cluster.scheduler, { allocateTimestamps: (count: number) => core.timestamps.allocate(count) });
    const purgeNow = () => {
      const options = cluster.transactionClientOptions('purger');
      options.schedulerClient.getLeadHistory = async () => core.timestamps.leadHistory;
      return cluster.run(purge(options, { lifetimeMs }), 300_000);
    };
    const client = cluster.createTransactionClient('user');
    const put = (value: string) => cluster.run(client.transaction(async (tx) => tx.put('key', value)));
    await put('the secret');
    runtime.clock.jumpWall(aheadMs);
    await cluster.run(core.timestamps.allocate());
    await cluster.sleep(wrongMs);
    await put('another value');
    const erasedAtMs = cluster.clock.clock.wallMs();
    await cluster.sleep(2_000);
    if (pauseMs !== undefined) {
      await cluster.run(core.close());
      await cluster.sleep(pauseMs);
    }
    runtime.clock.jumpWall(-aheadMs);
    if (pauseMs !== undefined) core = await open();

    const early = await purgeNow();
    expect(await placesIn(cluster, 'the secret')).toEqual(['data']);
    expect(early.beforeMs).toBeLessThan(erasedAtMs);
    expect(early.wasClockWrong).toBe(true);

    await cluster.sleep(2 * lifetimeMs);
    const late = await purgeNow();
    expect(await placesIn(cluster, 'the secret')).toEqual([]);
    expect(late.beforeMs).toBeGreaterThan(erasedAtMs);
    expect(late.wasClockWrong).toBe(false);
    await cluster.run(client.close());
  },
);

test('a purge tells that an open transaction has kept versions', async () => {
  await using cluster = await TestCluster.start(1);
  const client = cluster.createTransactionClient('user');
  const tx = await cluster.run(client.begin());
  await cluster.run(tx.getForUpdate('a'));
  await cluster.sleep(2 * lifetimeMs);
  expect(await purged(cluster)).toMatchObject({ isHeldBack: true });
  await cluster.run(tx.rollback());
  await cluster.run(client.close());
});

test.each(['before', 'during'])(
  'a store that is lost %s a purge makes it fail, and the next purge succeeds',
  async (when) => {
    await using cluster = await TestCluster.start(3);
    const node = cluster.nodes.find((one) => one !== cluster.leader())!;
    await cluster.put('key', 'the secret');
    await cluster.put('key', 'another value');
    const crash = () => cluster.crash(node);
    if (when === 'before') crash();
    await expect(purged(cluster, { onRewriting: crash })).rejects.toMatchObject({
      code: 'unavailable',
      message: expect.stringMatching(`^store ${node.storeId} .* does not answer`),
    });
    await cluster.restart(node);
    await purged(cluster);
    expect(await placesIn(cluster, 'the secret')).toEqual([]);
  },
);

test('a replica that answers the client, but is cut off from its leader, makes a purge fail', async () => {
  await using cluster = await TestCluster.start(3);
  const node = cluster.nodes.find((one) => one !== cluster.leader())!;
  for (const other of cluster.nodes) cluster.network.cut(other.storeId, node.storeId);
  await cluster.put('key', 'value');
  await expect(purged(cluster)).rejects.toThrow(`on store ${node.storeId} lags behind`);
});
