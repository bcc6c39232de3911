// Random calls of a collection are compared with a plain map, in virtual time, over a cluster whose regions split meanwhile.
import { dataRange, userKey } from '@flotilla/engine';
import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix } from '@flotilla/region';
import { createSeededRandom } from '@flotilla/runtime';
import { errorOf, headerOf, mergeCommand, TestCluster, type TestNode } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { losingFirstAnswer } from '../faulty-channels.ts';

async function all<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const list: Item[] = [];
  for await (const item of items) list.push(item);
  return list;
}

const keys = Array.from({ length: 40 }, (_, at) => `${'abcd'[at % 4]}${at}`);

test.each(process.env['FLOTILLA_SOAK'] === '0' ? [1] : [1, 2, 3])(
  'a collection answers as a map does, and a watch keeps a copy equal, from seed %i',
  async (seed) => {
    await using cluster = await TestCluster.start(1, { seed, sweepsExpiredKeys: true });
    const random = createSeededRandom(seed);
    const db = cluster.createTransactionClient('client');
    const items = db.collection<number>('items');
    const model = new Map<string, { value: number; step: number | undefined }>();
    const copy = new Map<string, number>();
    const watch = items.watch();
    const watching = (async () => {
      for await (const change of watch) {
        if (change.type === 'put') copy.set(change.key, change.value);
        else if ('key' in change) expect(copy.delete(change.key)).toBe(true);
      }
    })();
    const pick = () => keys[random.integer(0, keys.length)] as string;
    const present = () =>
      [...model].map(([key, { value }]) => [key, value] as const).sort(([a], [b]) => (a < b ? -1 : 1));
    // Steps begin a second apart, and a time to live ends between two of them.
    const act = async (step: number): Promise<void> => {
      for (const [key, entry] of model) if (entry.step !== undefined && entry.step < step) model.delete(key);
      const [key, other] = [pick(), pick()];
      const old = model.get(key);
      const lives = random.fraction() < 0.3 ? random.integer(0, 20) : undefined;
      const [ttlMs, until] = lives === undefined ? [] : [lives * 1_000 + 600, step + lives];
      const range = {
        start: random.fraction() < 0.5 ? key : undefined,
        end: random.fraction() < 0.5 ? other : undefined,
      };
      const within = present().filter(([each]) => each >= (range.start ?? '') && each < (range.end ?? 'z'));
      const dice = random.integer(0, 20);
      if (dice < 3) {
        const some = keys.filter(() => random.fraction() < 0.5);
        await items.batch(some.map((each) => ({ type: 'put', key: each, value: step, ttlMs })));
        for (const each of some) model.set(each, { value: step, step: until });
      } else if (dice < 5) {
        const put = items.put(key, step, { ttlMs, ifVersion: null });
        if (old !== undefined)
          await expect(put).rejects.toMatchObject({ code: 'conflict', entry: { value: old.value } });
        else await put.then(() => model.set(key, { value: step, step: until }));
      } else if (dice < 7) {
        await items.delete(key, { ifVersion: (await items.getEntry(key))?.version ?? null });
        model.delete(key);
      } else if (dice < 9) {
        expect(await items.increment(key, 2, { ttlMs })).toBe((old?.value ?? 0) + 2);
        model.set(key, { value: (old?.value ?? 0) + 2, step: old === undefined ? until : old.step });
      } else if (dice < 10) {
        expect(await items.touch(key, 1_600)).toBe(old !== undefined);
        if (old !== undefined) old.step = step + 1;
      } else if (dice < 11) {
        await items.update(key, (value = 0) => value - 1);
        model.set(key, { value: (old?.value ?? 0) - 1, step: old?.step });
      } else if (dice < 12) {
        await db.transaction(async (tx) => {
          tx.in(items).delete(other);
          tx.in(items).put(key, (await tx.in(items).get(other)) ?? -1, { ttlMs });
          expect(await all(tx.scan())).toEqual([]);
        });
        model.delete(other);
        model.set(key, { value: -1, step: until });
      } else if (dice < 14) {
        const bounds = Object.entries(range).filter(([, bound]) => bound !== undefined);
        expect(await (bounds.length === 0 ? items.clear() : items.clear(Object.fromEntries(bounds)))).toBe(
          within.length,
        );
        for (const [each] of within) model.delete(each);
      } else {
        const [reverse, limit] = [random.fraction() < 0.5, random.integer(1, 30)];
        const found = await all(items.scan({ ...range, reverse, limit }));
        expect(found.map((entry) => [entry.key, entry.value])).toEqual(
          (reverse ? within.toReversed() : within).slice(0, limit),
        );
        expect(await items.count(range)).toBe(within.length);
        expect(await items.getMany([key, other])).toEqual([old?.value, model.get(other)?.value]);
      }
    };
    for (let step = 0; step < 150; step += 1) {
      const nextMs = cluster.world.nowMs + 1_000;
      if (step % 50 === 25)
        await cluster.orders.split(
          clusterKeyOf(Buffer.concat([collectionPrefix('items'), Buffer.from(keys[step % 7] as string)])),
        );
      await cluster.run(act(step));
      await cluster.sleep(150);
      expect([...copy].sort(([a], [b]) => (a < b ? -1 : 1))).toEqual(present());
      await cluster.sleep(nextMs - cluster.world.nowMs);
    }
    await cluster.run(Promise.all([watch.return?.(), watching, db.close()]));
  },
);

test('an increment whose answer is lost counts once, and tells its own number', async () => {
  await using cluster = await TestCluster.start(1);
  const other = cluster.createTransactionClient('other').collection('hits');
  const through = losingFirstAnswer('KvWriteEntry', () => other.increment('page', 10));
  const hits = cluster.createTransactionClient('client', { through }).collection('hits');
  expect(await cluster.run(hits.increment('page'))).toBe(1);
  expect(await cluster.run(hits.get('page'))).toBe(11);
});

test('a read does not return an expired key that nobody has swept', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client');
  const sessions = db.collection('sessions');
  await cluster.run(sessions.batch(['a', 'b', 'c'].map((key) => ({ type: 'put', key, value: 1, ttlMs: 1_000 }))));
  await cluster.sleep(1_000);
  expect(await cluster.run(sessions.get('a'))).toBeUndefined();
  expect(await cluster.run(db.transaction((tx) => tx.in(sessions).getForUpdate('b')))).toBeUndefined();
  expect(await cluster.run(all(sessions.scan()))).toEqual([]);
});

test('a watch whose history is collected gives a reset, the entries, and current', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client');
  const items = db.collection('items');
  const after = await cluster.run(items.put('a', 1));
  await cluster.run(
    items.batch([
      { type: 'delete', key: 'a' },
      { type: 'put', key: 'b', value: 2 },
    ]),
  );
  await cluster.sleep(5_000);
  await cluster.run(db.collect(0));
  const watch = items.watch({}, { after });
  const changes = await cluster.run(Promise.all([watch.next(), watch.next(), watch.next()]));
  expect(changes.map(({ value }) => value)).toMatchObject([
    { type: 'reset' },
    { type: 'put', key: 'b' },
    { type: 'current' },
  ]);
});

test('a key whose records a restore has written expires without being read', async () => {
  await using source = await TestCluster.start(1);
  await source.run(source.createTransactionClient('client').collection('items').put('a', 1, { ttlMs: 20_000 }));
  await using cluster = await TestCluster.start(1, { sweepsExpiredKeys: true });
  await cluster.sleep(5_000);
  const [node] = cluster.nodes as [TestNode];
  const { peer, region } = cluster.statusOf(node) ?? {};
  const context = kvrpcpb.Context.create({ regionId: region?.id ?? 0, regionEpoch: region?.regionEpoch, peer });
  for (const cf of ['write', 'lock'] as const) {
    const pairs = await source.run(
      (source.nodes[0] as TestNode).kvEngine.scan(dataRange(cf, Buffer.from('t'), Buffer.from('u'))),
    );
    const writes = pairs.map(({ key, value }) => flotillapb.RawWrite.create({ key: userKey(cf, key), value }));
    await cluster.run(
      Promise.resolve(
        node.calls?.call(flotillapb.RawBatch.rawBatchWrite.path, { context, cf, writes, areRecords: true }),
      ),
    );
  }
  const watch = cluster.createTransactionClient('watcher').collection('items').watch();
  const changes = await cluster.run(Promise.all([watch.next(), watch.next()]));
  expect(changes.map(({ value }) => value)).toMatchObject([{ type: 'current' }, { type: 'expire', key: 'a' }]);
});

test('a key expires without being read after a merge of its region was rolled back', async () => {
  await using cluster = await TestCluster.start(3, { sweepsExpiredKeys: true });
  const border = clusterKeyOf(collectionPrefix('items'));
  await cluster.orders.split(border);
  await cluster.sleep(1_000);
  const source = cluster.scheduler.mustRegion(border);
  const leader = cluster.leader(source.id) as TestNode;
  // The followers' word that they are ready never arrives.
  cluster.network.filter = ({ extra }) => extra === undefined;
  expect(errorOf(await cluster.execute(leader, mergeCommand(headerOf(source), cluster.region)))).toBeUndefined();
  const items = cluster.createTransactionClient('client').collection('items');
  const watch = items.watch();
  await cluster.run(watch.next());
  await cluster.run(items.put('a', 1, { ttlMs: 1_000 }));
  const changes = await cluster.run(Promise.all([watch.next(), watch.next()]));
  expect(changes.map(({ value }) => value)).toMatchObject([{ type: 'put' }, { type: 'expire', key: 'a' }]);
  expect(cluster.scheduler.regions()).toHaveLength(2);
});
