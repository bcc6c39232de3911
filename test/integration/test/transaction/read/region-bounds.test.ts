// The split check may cut a region at any stored key, also at the records that regions and clients keep for themselves.
import { headerOf, mergeCommand, TestCluster, type TestClusterOptions } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { clientOf } from '../text-client.ts';

const bytesOf = (text: string) => Buffer.from(text, 'latin1');
/** The starts of two regions, and the keys of their own records. The second start is no whole transactional key. */
const records = [
  ...['t\0\xff', 't\0\xff\0', 't\0\xff\0\xff'].map((key) => ({ key, first: '' })),
  ...['t\x01\xff\0', 't\x01\xff\0\xff'].map((key) => ({ key, first: 't\x01\xff' })),
];

async function start(options: TestClusterOptions = {}) {
  const cluster = await TestCluster.start(1, options);
  const db = clientOf(cluster, 'client');
  const regions = () => cluster.scheduler.regions().map(({ region }) => region);
  return {
    cluster,
    db,
    raw: cluster.createClient('raw', { keyPrefix: '' }).raw,
    put: (key: string, value: string) => cluster.run(db.transaction(async (tx) => tx.put(key, value))),
    get: (key: string) => cluster.run(db.transaction((tx) => tx.get(key))),
    async collect() {
      await cluster.sleep(3_000);
      return cluster.run(db.collect(0));
    },
    async merge() {
      const before = regions();
      const [source, target] = before.slice(-2);
      const leader = cluster.leader(source!.id)!;
      const header = { ...headerOf(source!), peer: cluster.orders.peerOn(source!.id, leader) };
      await cluster.execute(leader, mergeCommand(header, target!));
      await cluster.until('the regions have merged', () => regions().length < before.length);
    },
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

test.each(records)('a region that begins at a record of another serves and merges: %j', async ({ first, key }) => {
  const transactionLimits = { minKeysPerSavedRange: 1, minKeysPerDeadRange: 1, deletionsPerSurvey: 1 };
  await using one = await start({ transactionLimits });
  const { cluster, db } = one;
  if (first !== '') await cluster.orders.split(bytesOf(first));
  for (const value of ['old', 'new']) await one.put('a', value);
  await one.collect();
  await cluster.orders.split(bytesOf(key));
  expect(await one.get('a')).toBe('new');
  // Deleted entries make the new region write its own records.
  const sessions = db.collection('sessions');
  for (const id of 'abcdef') await cluster.run(sessions.put(id, 1));
  for (const id of 'abcde') await cluster.run(sessions.delete(id));
  expect(await cluster.run(sessions.count())).toBe(1);
  await one.collect();
  await one.merge();
  await one.put('a', 'newer');
  expect(await one.collect()).toMatchObject({ skippedRegions: 0 });
  expect([await one.get('a'), await cluster.run(sessions.count())]).toEqual(['newer', 1]);
});

test('a raw scan passes a region that ends just behind a record', async () => {
  await using one = await start();
  for (const value of ['old', 'new']) await one.put('a', value);
  await one.collect();
  await one.cluster.run(one.raw.put(bytesOf('z'), bytesOf('last')));
  await one.cluster.orders.split(bytesOf('t\0\xff\0'));
  const keys: string[] = [];
  const scan = async () => {
    for await (const { key } of one.raw.scan({ start: bytesOf('s') })) keys.push(Buffer.from(key).toString());
  };
  await one.cluster.run(scan());
  expect(keys).toEqual(['z']);
});

test('a snapshot is held although a region ends before its hold', async () => {
  await using one = await start();
  await one.cluster.orders.split(bytesOf('h\0\0\0'));
  await one.put('a', 'old');
  const reader = one.cluster.createTransactionClient('reader', { config: { holdAfterMs: 1_000 } });
  const snapshot = await one.cluster.run(reader.snapshot());
  const read = async () => Buffer.from((await one.cluster.run(snapshot.get('a'))) ?? []).toString();
  await one.put('a', 'new');
  await one.cluster.sleep(1_000);
  expect(await read()).toBe('old');
  await one.collect();
  expect(await read()).toBe('old');
});

test('a collection that finds no garbage reads no long values', async () => {
  await using one = await start();
  await one.collect();
  for (const key of 'abcdefgh') await one.put(key, 'v'.repeat(100_000));
  const { kvEngine } = one.cluster.nodes[0]!;
  const openSnapshot = kvEngine.snapshot.bind(kvEngine);
  const sizes: number[] = [];
  kvEngine.snapshot = (ranges) => {
    const snapshot = openSnapshot(ranges);
    const scan = snapshot.scan.bind(snapshot);
    snapshot.scan = async (range) => {
      const pairs = await scan(range);
      sizes.push(0, ...pairs.map(({ value }) => value.length));
      return pairs;
    };
    return snapshot;
  };
  await one.collect();
  expect(sizes.length).toBeGreaterThan(0);
  expect(Math.max(...sizes)).toBeLessThan(100_000);
});
