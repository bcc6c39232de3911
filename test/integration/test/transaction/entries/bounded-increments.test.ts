import { indexRowsPrefix } from '@flotilla/region';
import { TestCluster } from '@flotilla/test-harness';
import { BoundsError, clusterKeyOf, type IncrementOptions } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting, lostAnswer } from '../faulty-channels.ts';

test.each([
  'at the leader',
  'with an index',
  'with an index in another region',
  'with structured values',
  'in transactions',
] as const)('concurrent increments stop at their bounds %s', async (way) => {
  await using cluster = await TestCluster.start(1);
  if (way === 'with an index in another region') await cluster.orders.split(clusterKeyOf(indexRowsPrefix('stock')));
  const [one, other] = ['one', 'other'].map((name) => cluster.createTransactionClient(name));
  const stockOf = (db = one!) =>
    db.collection('stock', { values: way === 'with structured values' ? 'structured' : 'json' });
  if (way.startsWith('with an index')) await cluster.run(stockOf().createIndex('name', { on: 'name' }));
  const add = (by: number, options: IncrementOptions, db = one!) =>
    (way === 'in transactions'
      ? db.transaction((tx) => tx.in(stockOf(db)).increment('rope', by, options))
      : stockOf(db).increment('rope', by, options)
    ).catch((error: unknown) => (error instanceof BoundsError ? `refused at ${error.value}` : error));

  expect(await cluster.run(add(-1, { min: 0 }))).toBe('refused at 0');
  expect(await cluster.run(stockOf().has('rope'))).toBe(false);
  expect(await cluster.run(add(5, { max: 5, ttlMs: 600_000 }))).toBe(5);
  const full = await cluster.run(stockOf().getEntry('rope'));
  expect(await cluster.run(add(1, { max: 5 }))).toBe('refused at 5');
  expect(await cluster.run(add(-1, { max: 3 }))).toBe('refused at 5');
  expect(await cluster.run(stockOf().getEntry('rope'))).toEqual(full);
  const takes = Array.from({ length: 8 }, (_, at) => add(-1, { min: 0 }, at % 2 === 0 ? one : other));
  expect((await cluster.run(Promise.all(takes))).sort()).toEqual([0, 1, 2, 3, 4, ...Array(3).fill('refused at 0')]);
  expect(await cluster.run(stockOf().getEntry('rope'))).toMatchObject({ value: 0, expiresAt: full?.expiresAt });
});

test('an increment up to its bound whose answer is lost counts once', async () => {
  await using cluster = await TestCluster.start(1);
  const through = intercepting('KvWriteEntry', async (send, count) => {
    const outcome = await send();
    return count === 1 ? lostAnswer : outcome;
  });
  const seats = cluster.createTransactionClient('client', { through }).collection('seats');
  expect(await cluster.run(seats.increment('taken', 1, { max: 1 }))).toBe(1);
  expect(await cluster.run(seats.get('taken'))).toBe(1);
});

test('a refusal rolls its transaction back, unless the function catches it', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client');
  const stock = db.collection<number>('stock');
  const order = (onRefusal?: () => void) =>
    db.transaction(async (tx) => {
      tx.in(stock).put('rope', 2);
      await tx.in(stock).increment('rope', -3, { min: 0 }).catch(onRefusal);
    });
  await expect(cluster.run(order())).rejects.toMatchObject({
    code: 'outOfBounds',
    isRetryable: false,
    attempts: 1,
    message: "increment: adding -3 would leave key 'rope' of collection 'stock' below the min of 0",
  });
  expect(await cluster.run(stock.has('rope'))).toBe(false);
  await cluster.run(order(() => {}));
  expect(await cluster.run(stock.get('rope'))).toBe(2);
});

test('wrong bounds are refused by their names', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client');
  const stock = db.collection<number>('stock');
  for (const [options, message] of [
    [{ min: '0' }, "min: must be a number, got '0'"],
    [{ min: null }, 'min: must be a number, got null'],
    [{ max: Number.NaN }, 'max: must be a number, got NaN'],
    [{ min: 2, max: 1 }, 'min: must not be greater than max, got 2 and 1'],
  ] as [never, string][]) {
    const refusal = { code: 'invalidArgument', message };
    await expect(cluster.run(stock.increment('rope', 1, options))).rejects.toMatchObject(refusal);
    await expect(cluster.run(db.transaction((tx) => tx.in(stock).increment('rope', 1, options)))).rejects.toMatchObject(
      refusal,
    );
  }
});
