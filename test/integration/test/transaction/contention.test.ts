import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';

test('clients that count with the same keys all get their turn, and no count is lost', async () => {
  await using cluster = await TestCluster.start(3);
  const keys = ['a', 'b', 'z'];
  const count = async (name: string): Promise<number> => {
    const db = cluster.createTransactionClient(name);
    let runs = 0;
    for (let round = 0; round < 2; round += 1) {
      await db.transaction(async (tx) => {
        runs += 1;
        const counts = await tx.getMany(keys);
        for (const [at, key] of keys.entries())
          tx.put(key, String(Number(Buffer.from(counts[at] ?? []).toString()) + 1));
      });
    }
    return runs;
  };
  const runs = await cluster.run(Promise.all(Array.from({ length: 8 }, (_, at) => count(`client ${at}`))), 120_000);
  const db = cluster.createTransactionClient('reader');
  const counts = await cluster.run(db.transaction((tx) => tx.getMany(keys)));
  expect(counts.map((one) => Buffer.from(one ?? []).toString())).toEqual(['16', '16', '16']);
  // After four conflicts a transaction locks its keys before it reads.
  expect(Math.max(...runs)).toBeLessThanOrEqual(10);
});

test('the callers of one client take turns, however long their queue is', async () => {
  await using cluster = await TestCluster.start(3);
  const db = cluster.createTransactionClient('shared');
  const callers = 40;
  let runs = 0;
  const count = () =>
    db.transaction(
      async (tx) => {
        runs += 1;
        const next = Number(Buffer.from((await tx.get('count')) ?? []).toString()) + 1;
        await cluster.clock.timers.sleep(50);
        tx.put('count', String(next));
        return next;
      },
      { timeoutMs: Number.POSITIVE_INFINITY },
    );
  const counts = await cluster.run(Promise.all(Array.from({ length: callers }, count)));
  expect(new Set(counts).size).toBe(callers);
  expect(runs).toBeLessThan(2 * callers);
});
