import { expect, test } from 'vitest';
import { connect } from '../../src/index.ts';
import { databases, startNode } from '../databases.ts';

test.each(databases.filter(([name]) => name !== 'on disk'))(
  'errors say whether to try again, %s',
  async (_name, openDatabase) => {
    const db = await openDatabase();
    const stock = db.collection('stock');
    await stock.put('a', 1);
    await expect(stock.put('a', 2, { ifVersion: null })).rejects.toMatchObject({
      code: 'conflict',
      isRetryable: false,
    });
    await expect(db.put('', 'x')).rejects.toMatchObject({ isRetryable: false });
    await db.locks.acquire('a');
    await expect(db.locks.acquire('a', { timeoutMs: 20 })).rejects.toMatchObject({ isRetryable: true });

    await using holder = await db.begin();
    await holder.getForUpdate('a');
    await using waiter = await db.begin();
    await expect(waiter.getForUpdate('a', { waitMs: 0 })).rejects.toMatchObject({
      code: 'lockTimeout',
      isRetryable: true,
    });
    // The transaction has lost no race, and goes on.
    waiter.put('b', '1');
    await waiter.commit();
  },
);

test('connect may be tried again when no scheduler answers', async () => {
  const node = await startNode();
  const { scheduler } = node.addresses;
  await node.close();
  await expect(connect(scheduler, { timeoutMs: 50 })).rejects.toMatchObject({ code: 'unavailable', isRetryable: true });
});
