import { collectionPrefix } from '@flotilla/region';
import { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting, losingFirstAnswer } from '../faulty-channels.ts';

test('a commit whose answer was lost succeeds, although another transaction has locked its key since', async () => {
  await using cluster = await TestCluster.start(3);
  const other = await cluster.run(cluster.createTransactionClient('other').begin());
  let seen: Uint8Array | undefined;
  const through = losingFirstAnswer('KvPrewrite', async () => {
    seen = await other.getForUpdate('key');
  });
  const db = cluster.createTransactionClient('writer', { through });
  const attempts = db.transaction(
    async (tx) => {
      await tx.get('key');
      tx.put('key', 'written');
      return tx.attempt;
    },
    { timeoutMs: 500 },
  );
  expect(await cluster.run(attempts)).toBe(1);
  expect(Buffer.from(seen ?? []).toString()).toBe('written');
});

test('a batch whose answer was lost returns its real version, although its region has split since', async () => {
  await using cluster = await TestCluster.start(1);
  let hasSplit = (): void => {};
  const through = losingFirstAnswer(
    'KvPrewrite',
    () =>
      new Promise<void>((resolve) => {
        hasSplit = resolve;
      }),
  );
  const items = cluster.createTransactionClient('writer', { through }).collection('items');
  // Too many keys for an async commit.
  const keys = Array.from({ length: 100 }, (_, at) => `${100 + at}`.padEnd(100));
  const written = items.batch(keys.map((key) => ({ type: 'put', key, value: 1 })));
  await cluster.sleep(200);
  await cluster.orders.split(clusterKeyOf(Buffer.concat([collectionPrefix('items'), Buffer.from('150')])));
  hasSplit();
  expect(await cluster.run(written)).toBe((await cluster.run(items.getEntry(keys[0] as string)))?.version);
});

test('a transaction commits more keys of one region than a request takes', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('writer');
  const keys = Array.from({ length: 700 }, (_, at) => `key ${at}`);
  await cluster.run(
    db.transaction(
      async (tx) => {
        for (const key of keys) tx.put(key, key);
      },
      { attempts: 1 },
    ),
  );
  const values = await cluster.run(db.transaction((tx) => tx.getMany(keys)));
  expect(values.map((value) => Buffer.from(value ?? []).toString())).toEqual(keys);
});

test('a commit has only a few large values under way at once', async () => {
  await using cluster = await TestCluster.start(1);
  let underWay = 0;
  let most = 0;
  const through = intercepting('KvPrewrite', async (send) => {
    underWay += 1;
    most = Math.max(most, underWay);
    const outcome = await send();
    underWay -= 1;
    return outcome;
  });
  const value = Buffer.alloc(4 * 1024 * 1024 - 100);
  await cluster.run(
    cluster.createTransactionClient('writer', { through }).transaction(async (tx) => {
      for (const key of 'abcdefgh') tx.put(key, value);
    }),
  );
  expect(most).toBeGreaterThan(1);
  expect(most).toBeLessThanOrEqual(5);
});

test('a transaction that is open when its client closes says so, and writes nothing', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('writer');
  const tx = await cluster.run(db.begin());
  tx.put('a', '1');
  await cluster.run(db.close());
  await expect(cluster.run(tx.commit())).rejects.toMatchObject({ code: 'closed' });
  expect(
    await cluster.run(cluster.createTransactionClient('reader').transaction((other) => other.get('a'))),
  ).toBeUndefined();
});
