import { TestCluster } from '@flotilla/test-harness';
import type { TransactionError } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting } from './faulty-channels.ts';

const requestMs = 10;
const config = { maxIndexedWrites: 8, timeoutMs: 1_000 };

/** An indexed collection behind a link that carries one request every 10 ms, as a busy processor would. */
async function slowCollection(cluster: TestCluster, maxIndexedWrites = config.maxIndexedWrites) {
  let freeAtMs = 0;
  let isSlow = false;
  const through = intercepting('', async (send) => {
    freeAtMs = Math.max(freeAtMs, cluster.world.nowMs) + (isSlow ? requestMs : 0);
    await cluster.clock.timers.sleep(freeAtMs - cluster.world.nowMs);
    return send();
  });
  const rows = cluster
    .createTransactionClient('client', { through, config: { ...config, maxIndexedWrites } })
    .collection<{ n: number }>('rows');
  await cluster.run(rows.createIndex('n', { on: 'n', unique: true }));
  await cluster.run(rows.put('first', { n: -1 }));
  isSlow = true;
  const put = (n: number) =>
    rows.put(`k${n}`, { n }).then(
      () => 'stored',
      (error: TransactionError) => error.code,
    );
  const startMs = cluster.world.nowMs;
  await cluster.run(put(-2));
  return { put, putMs: requestMs * Math.floor((cluster.world.nowMs - startMs) / requestMs) };
}

test.for([
  { maxIndexedWrites: 8, isCarried: true },
  { maxIndexedWrites: 1_000, isCarried: false },
])('a burst of indexed puts is stored from its beginning on: %o', async ({ isCarried, maxIndexedWrites }) => {
  await using cluster = await TestCluster.start(1);
  const { put, putMs } = await slowCollection(cluster, maxIndexedWrites);
  const outcomes = await cluster.run(Promise.all(Array.from({ length: 200 }, (_, n) => put(n))));
  const stored = outcomes.filter((outcome) => outcome === 'stored').length;
  if (!isCarried) return expect(stored).toBe(0);
  expect(stored).toBeGreaterThan((0.6 * config.timeoutMs) / putMs);
  expect(outcomes).toEqual(outcomes.map((_, n) => (n < stored ? 'stored' : 'unavailable')));
});

test('at ten times the load that it can carry, an indexed collection keeps 0.8 of its rate', async () => {
  await using cluster = await TestCluster.start(1);
  const { put, putMs } = await slowCollection(cluster);
  const lastingMs = 4_000;
  const puts: Promise<string>[] = [];
  for (let n = 0; n < (10 * lastingMs) / putMs; n += 1) {
    puts.push(put(n));
    await cluster.sleep(putMs / 10);
  }
  const outcomes = await cluster.run(Promise.all(puts));
  expect(outcomes.filter((outcome) => outcome === 'stored').length).toBeGreaterThan((0.8 * lastingMs) / putMs);
});

test('writes that wait for a lock do not keep other writes waiting for long', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client', { config: { maxIndexedWrites: 4 } });
  const rows = db.collection<{ n: number }>('rows');
  await cluster.run(rows.createIndex('n', { on: 'n' }));
  const holder = await cluster.run(db.begin());
  await cluster.run(holder.in(rows).getForUpdate('locked'));
  const waiting = Promise.all([0, 1, 2, 3].map((n) => rows.put('locked', { n })));
  await cluster.run(rows.put('after a stall', { n: 4 }), 1_500);
  await cluster.run(Promise.all([5, 6, 7, 8, 9, 10].map((n) => rows.put(`k${n}`, { n }))), 500);
  await cluster.run(holder.rollback());
  await cluster.run(waiting);
  expect(await cluster.run(rows.count())).toBe(8);
});
