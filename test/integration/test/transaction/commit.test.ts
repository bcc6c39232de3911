import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { losingFirstAnswer } from './faulty-channels.ts';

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
