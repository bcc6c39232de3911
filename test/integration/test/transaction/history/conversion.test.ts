import type { BackupPage } from '@flotilla/client';
import { headerOf, mergeCommand, TestCluster, type TestClusterOptions } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { clientOf } from '../text-client.ts';

async function start(nodes: number, options: TestClusterOptions = {}) {
  const cluster = await TestCluster.start(nodes, options);
  const db = clientOf(cluster, 'client');
  const { raw } = cluster.createClient('records', { keyPrefix: '' });
  const historyPasses = () => cluster.shortcuts.sums['historyPasses'] ?? 0;
  const regions = () => cluster.scheduler.regions().map(({ region }) => region);
  return {
    cluster,
    db,
    raw,
    /** As the command of release 0.9 does it, which leaves the former layout. */
    restore: ({ columnFamily, pairs }: BackupPage) =>
      cluster.run(raw.putMany(pairs, { areRecords: true, columnFamily })),
    async put(...keys: string[]) {
      for (const key of keys) await cluster.run(db.transaction(async (tx) => tx.put(key, 'v')));
    },
    /** Resolves with the number of regions that were passed without their heads. */
    async collect() {
      await cluster.sleep(3_000);
      const before = historyPasses();
      await cluster.run(db.collect(0));
      return historyPasses() - before;
    },
    split: (key: string) => cluster.orders.split(clusterKeyOf(Buffer.from(key))),
    async merge() {
      const [source, target] = regions();
      const leader = cluster.leader(source!.id)!;
      const header = { ...headerOf(source!), peer: cluster.orders.peerOn(source!.id, leader) };
      await cluster.execute(leader, mergeCommand(header, target!));
      await cluster.until('the regions have merged', () => regions().length === 1);
    },
    async restart() {
      await cluster.sleep(1_000);
      for (const node of cluster.nodes) cluster.crash(node);
      for (const node of cluster.nodes) await cluster.restart(node);
    },
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

async function backupOf(...keys: string[]): Promise<BackupPage> {
  await using source = await start(1);
  await source.put(...keys);
  const cut = await source.cluster.run(source.raw.takeCut());
  return (await source.cluster.run(cut.pages()[Symbol.asyncIterator]().next())).value;
}

test('a new database never passes its heads, after splits, starts and elections', async () => {
  await using one = await start(3);
  await one.put('a', 'm', 'z');
  for (const key of ['g', 's']) await one.split(key);
  for (const _ of [1, 2]) {
    await one.restart();
    expect(await one.collect()).toBe(3);
  }
});

test('regions that were converted one by one stay so when they merge', async () => {
  await using one = await start(1);
  await one.restore(await backupOf('a', 'z'));
  await one.split('m');
  expect([await one.collect(), await one.collect()]).toEqual([0, 0]);
  await one.merge();
  expect(await one.collect()).toBe(1);
});

test('restored keys are converted, although their region was split from a converted one', async () => {
  await using target = await start(1);
  await target.collect();
  await target.split('m');
  await target.restore(await backupOf('p', 'z'));
  await target.split('s');
  await target.restart();
  expect(await target.collect()).toBe(1);
  expect(target.cluster.upkeep.sums['converted keys']).toBe(2);
});

test('a spread collection goes on after its call', async () => {
  await using one = await start(1, { transactionLimits: { garbageBlockBytes: 1 } });
  const removed = () => one.cluster.shortcuts.sums['listedGarbage'];
  await one.collect();
  await one.put(...'aaaaa');
  await one.cluster.sleep(100);
  await one.cluster.run(one.db.collect(0, undefined, 4_000));
  expect(removed()).toBe(1);
  await one.cluster.sleep(4_000);
  expect(removed()).toBe(4);
});
