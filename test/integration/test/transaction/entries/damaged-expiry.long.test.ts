import { dataKey, dataRange, type MemoryEngine, storedFamilies } from '@flotilla/engine';
import { collectionPrefix } from '@flotilla/region';
import { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { expect, test } from 'vitest';

test('a damaged entry does not keep the others of its region from being swept', async () => {
  await using cluster = await TestCluster.start(1, { sweepsExpiredKeys: true });
  const items = cluster.createTransactionClient('client').collection('items');
  await cluster.run(items.put('a', 1, { ttlMs: 5_000 }));
  const keys = Array.from({ length: 200 }, (_, at) => `b${at}`);
  await cluster.run(items.batch(keys.map((key) => ({ type: 'put', key, value: 1, ttlMs: 5_000 }))));
  // The store forgets the entries that it has written, and has to read them.
  const node = await cluster.awaitLeader();
  await cluster.stop(node);
  await cluster.restart(node);
  const engine = node.kvEngine as MemoryEngine;
  const [start, end] = ['a', 'b'].map((key) =>
    clusterKeyOf(Buffer.concat([collectionPrefix('items'), Buffer.from(key)])),
  );
  const families = storedFamilies.filter((family) => family !== 'lock');
  const damaged = families.map((family) => ({ start: dataKey(family, start!), end: dataKey(family, end!) }));
  await cluster.run(engine.integrity.condemn(damaged, 'a test'));
  // The entries that wait for their sweep have a mark each.
  const marks = async () => (await cluster.run(engine.scan(dataRange('lock', start!, Buffer.of())))).length;
  expect(await marks()).toBe(201);
  await cluster.sleep(8_000);
  expect(await marks()).toBe(1);
});

test('damaged marks do not keep the entries before, between and behind them from being swept', async () => {
  await using cluster = await TestCluster.start(1, { sweepsExpiredKeys: true });
  const items = cluster.createTransactionClient('client').collection('items');
  const keys = [...'abcde'].flatMap((letter) => Array.from({ length: 20 }, (_, at) => letter + at));
  await cluster.run(items.batch(keys.map((key) => ({ type: 'put', key, value: 1, ttlMs: 20_000 }))));
  const node = await cluster.awaitLeader();
  const marksOf = (letter: string) => {
    const [start, end] = [letter, `${letter}~`].map((key) =>
      Buffer.concat([collectionPrefix('items'), Buffer.from(key)]),
    );
    return dataRange('lock', clusterKeyOf(start!), clusterKeyOf(end!));
  };
  await cluster.run((node.kvEngine as MemoryEngine).integrity.condemn([marksOf('d'), marksOf('b')], 'a test'));
  // A new leader knows of the entries only by their marks.
  await cluster.stop(node);
  await cluster.restart(node);
  const count = async (letter: string) => (await cluster.run(node.kvEngine.scan(marksOf(letter)))).length;
  const left = async () => [await count('a'), await count('c'), await count('e')];
  expect(await left()).toEqual([20, 20, 20]);
  await cluster.sleep(25_000);
  expect(await left()).toEqual([0, 0, 0]);
});
