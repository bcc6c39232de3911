import { collectionPrefix } from '@flotilla/region';
import { TestCluster, userOf } from '@flotilla/test-harness';
import { clusterKeyOf, collectionSizes } from '@flotilla/transaction';
import { expect, test } from 'vitest';

test('sizes are added up over regions, and a user is told only of the own collection and its indexes', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('root');
  const puts = Array.from(
    { length: 20 },
    (_, at) => ({ type: 'put', key: `k${at}`, value: { at, text: 'x'.repeat(5_000) } }) as const,
  );
  for (const name of ['a', 'ab']) {
    await cluster.run(db.collection(name).batch(name === 'a' ? puts : puts.slice(0, 2)));
    await cluster.run(db.collection(name).createIndex('at', { on: 'at' }));
  }
  // The database takes the last writes a moment after they are applied.
  await cluster.sleep(500);
  const whole = await cluster.run(collectionSizes(db));
  expect(whole.map(({ collection, index, kind }) => [collection, kind, index])).toEqual([
    ['a', 'collection', undefined],
    ['a', 'index', 'at'],
    ['ab', 'collection', undefined],
    ['ab', 'index', 'at'],
  ]);
  expect((whole[0]?.approximateBytes ?? 0) / 100_000).toBeCloseTo(1, 1);
  await cluster.orders.split(clusterKeyOf(Buffer.concat([collectionPrefix('a'), Buffer.from('k2')])));
  expect(await cluster.run(collectionSizes(db))).toEqual(whole);
  const user = cluster.createTransactionClient('user', { admit: userOf(cluster, 'ab', ['read']) });
  expect(await cluster.run(collectionSizes(user))).toEqual(whole.slice(2));
});

test('more queues than one answer holds are each told once', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('root');
  const names = Array.from({ length: 300 }, (_, at) => String(at)).sort();
  await cluster.run(
    db.transaction(async (tx) => void (await Promise.all(names.map((name) => tx.in(db.queue(name)).add(1))))),
  );
  const sizes = await cluster.run(collectionSizes(db));
  expect(sizes).toMatchObject(names.map((name) => ({ collection: `queue:${name}`, kind: 'queue' })));
});
