import { TestCluster } from '@flotilla/test-harness';
import { gte } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { clientOf } from '../text-client.ts';

const count = 1_200;

async function setUp(cluster: TestCluster) {
  const db = clientOf(cluster, 'client');
  const items = db.collection<{ rank: number }>('items');
  await cluster.run(items.createIndex('rank', { on: 'rank' }));
  const ranks = Array.from({ length: count }, (_, rank) => rank);
  await cluster.run(items.batch(ranks.map((rank) => ({ type: 'put', key: `k${rank}`, value: { rank } }))));
  /** Lets time pass, and then collects with the shortest lifetime. Resolves with the safe point. */
  const pause = async (ms: number) => {
    await cluster.sleep(ms);
    return (await cluster.run(db.collect(10_000))).safePoint;
  };
  return { db, items, pause };
}

type Setting = Awaited<ReturnType<typeof setUp>>;

test.each([{}, { agoMs: 1_000 }, { maxStaleMs: 1_000 }])(
  'a snapshot with %o is held from its beginning until a minute after its last read',
  async (options) => {
    await using cluster = await TestCluster.start(1);
    const { db, items, pause } = await setUp(cluster);
    await cluster.sleep(2_000);
    const view = (await cluster.run(db.snapshot(options))).in(items);
    await pause(55_000);
    expect(await cluster.run(view.get('k1'))).toEqual({ rank: 1 });
    await pause(55_000);
    expect(await cluster.run(view.get('k2'))).toEqual({ rank: 2 });
    const held = await pause(55_000);
    expect(await pause(15_000)).toBeGreaterThan(held);
  },
);

const scans: Record<string, (setting: Setting) => AsyncIterable<unknown> | Promise<AsyncIterable<unknown>>> = {
  'a scan': ({ items }) => items.scan(),
  'a scan with a condition': ({ items }) => items.scan({ where: { rank: gte(0) } }),
  'a scan of an index': ({ items }) => items.by('rank').scan(),
  'a scan in a snapshot': async ({ db, items }) => (await db.snapshot()).in(items).scan(),
  'a watch': ({ items }) => items.watch({ initial: true }),
};

test.each(Object.entries(scans))('%s is held while the program takes an item now and then', async (_, begin) => {
  await using cluster = await TestCluster.start(1);
  const setting = await setUp(cluster);
  const scan = (await cluster.run(Promise.resolve(begin(setting))))[Symbol.asyncIterator]();
  const taken = [];
  for (let turn = 0; turn < 3; turn += 1) {
    taken.push((await cluster.run(scan.next())).value);
    await setting.pause(40_000);
  }
  while (taken.length < count) taken.push((await cluster.run(scan.next())).value);
  expect(new Set(taken.map(({ key }) => key)).size).toBe(count);
  expect(taken.filter(({ value }) => value === undefined)).toEqual([]);
  await cluster.run(Promise.resolve(scan.return?.()));
});

test('reads that have ended hold nothing, and do not end the hold of a snapshot of the same moment', async () => {
  await using cluster = await TestCluster.start(1);
  const { db, items, pause } = await setUp(cluster);
  const read = async () => {
    await using snapshot = await db.snapshot();
    await Array.fromAsync(snapshot.in(items).scan({ limit: 2 }));
    await Array.fromAsync(items.scan({ limit: 2 }));
    await Array.fromAsync(items.by('rank').scan({ limit: 2 }));
    for await (const _ of items.scan({ where: { rank: gte(0) } })) break;
    await items.by('rank').get(7);
  };
  await cluster.run(read());
  const before = await pause(20_000);
  expect(await pause(5_000)).toBeGreaterThan(before);

  const kept = await cluster.run(db.snapshot());
  await cluster.run(read());
  await pause(20_000);
  expect(await cluster.run(kept.in(items).get('k1'))).toEqual({ rank: 1 });
});
