import type { kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix } from '@flotilla/region';
import { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf, deleteEntry, type IndexProgress } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting } from '../faulty-channels.ts';
import { processOf } from '../queue/queue-processes.ts';

const count = 300;
const keys = Array.from({ length: count }, (_, at) => String(1_000 + at));
const limitMs = 120_000;

/** Two regions of entries that are 1. */
async function start(): Promise<TestCluster> {
  const cluster = await TestCluster.start(1);
  await cluster.orders.split(clusterKeyOf(Buffer.concat([collectionPrefix('prices'), Buffer.from('1100')])));
  await cluster.run(pricesOf(cluster, 'filler').batch(keys.map((key) => ({ type: 'put', key, value: 1 }))));
  return cluster;
}

function pricesOf(cluster: TestCluster, name: string) {
  return processOf(cluster, name).client.collection<number>('prices');
}

async function sumOf(cluster: TestCluster): Promise<number> {
  const { entries } = await cluster.run(pricesOf(cluster, 'reader').page({ limit: count }));
  return entries.reduce((sum, { value }) => sum + value, 0);
}

test('a rewrite that has failed goes on where it was, and one that is finished does nothing', async () => {
  await using cluster = await start();
  const prices = pricesOf(cluster, 'a');
  const failure = new Error('no');
  const failing = prices.rewrite('cents', (n, key) => (key === '1290' ? Promise.reject(failure) : 100 * n));
  await expect(cluster.run(failing)).rejects.toBe(failure);
  const heard: IndexProgress[] = [];
  const onProgress = (progress: IndexProgress) => heard.push(progress);
  for (const name of ['b', 'c']) {
    const result = await cluster.run(pricesOf(cluster, name).rewrite('cents', (n) => 100 * n, { onProgress }));
    expect(result).toEqual({ read: count, changed: count });
  }
  expect(heard).toEqual([256, count].map((done) => ({ done, total: count })));
  expect(await sumOf(cluster)).toBe(100 * count);
});

test('two processes with a slow function change each entry once, and lose no write to a busy key', async () => {
  await using cluster = await start();
  const { timers } = cluster.clock;
  const slowly = (n: number) => timers.sleep(5).then(() => n + 1_000);
  let isOver = false;
  let increments = 0;
  const writer = pricesOf(cluster, 'writer');
  const writing = (async () => {
    for (; !isOver; increments += 1) await writer.increment('1007').then(() => timers.sleep(200));
  })();
  await cluster.run(Promise.all(['a', 'b'].map((name) => pricesOf(cluster, name).rewrite('raise', slowly))), limitMs);
  isOver = true;
  await cluster.run(writing);
  expect(await sumOf(cluster)).toBe(1_001 * count + increments);
});

test('a rewrite keeps an index, and reads no entry a second time for that', async () => {
  await using cluster = await TestCluster.start(1);
  let gets = 0;
  const through = intercepting('KvBatchRead', (send, _count, request) => {
    gets += (request as kvrpcpb.BatchReadRequest).gets.length;
    return send();
  });
  const prices = cluster.createTransactionClient('a', { through }).collection<{ n: number }>('prices');
  await cluster.run(prices.batch(keys.map((key, n) => ({ type: 'put', key, value: { n } }))));
  await cluster.run(prices.createIndex('n', { on: 'n' }));
  gets = 0;
  await cluster.run(prices.rewrite('shift', ({ n }) => (n % 10 === 0 ? deleteEntry : { n: n + count })));
  expect(gets).toBeLessThan(20);
  expect(await cluster.run(prices.checkIndex('n'))).toMatchObject({ indexed: 270, faults: [] });
  expect(await cluster.run(prices.by('n').count({ start: count }))).toBe(270);
});

test.each([
  { fields: 'ab', done: [0, 256, 512, 768, 1_000] },
  { fields: '', done: [0, 256, 768, 1_000] },
])('pieces grow unless they write many rows, with the indexes "$fields"', async ({ done, fields }) => {
  await using cluster = await TestCluster.start(1);
  const pairs = cluster.createTransactionClient('a').collection<{ a: number; b: number }>('pairs');
  for (const field of fields) await cluster.run(pairs.createIndex(field, { on: field as 'a' }));
  const puts = Array.from({ length: 1_000 }, (_, n) => ({ type: 'put' as const, key: `${n}`, value: { a: 0, b: 0 } }));
  await cluster.run(pairs.batch(puts));
  const heard: number[] = [];
  await cluster.run(pairs.rewrite('set', () => ({ a: 1, b: 1 }), { onProgress: (one) => heard.push(one.done) }));
  expect(heard).toEqual(done);
});

test('a piece that is too large for a transaction is made smaller', async () => {
  await using cluster = await start();
  const prices = processOf(cluster, 'a', { config: { maxTransactionKeys: 200 } }).client.collection<number>('prices');
  await cluster.run(prices.rewrite('double', (n) => 2 * n));
  expect(await sumOf(cluster)).toBe(2 * count);
});
