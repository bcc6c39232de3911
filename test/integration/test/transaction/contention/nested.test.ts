import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';

test('a transaction that waits for the one around it is told of its own client', async () => {
  await using cluster = await TestCluster.start(1);
  const db = cluster.createTransactionClient('client');
  const nested = db.transaction(async (tx) => {
    await tx.getForUpdate('account');
    await tx.outside(() => db.transaction(async (inner) => inner.put('account', '1'), { timeoutMs: 500 }));
  });
  await expect(cluster.run(nested)).rejects.toMatchObject({
    code: 'lockTimeout',
    message: expect.stringContaining('the key "account" is locked by another transaction of this client'),
  });
});
