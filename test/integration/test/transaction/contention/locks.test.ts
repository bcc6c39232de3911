import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { intercepting, lostAnswer } from '../faulty-channels.ts';
import { clientOf } from '../text-client.ts';

test('keys that are locked side by side are committed in the first run', async () => {
  await using cluster = await TestCluster.start(1);
  const attempts = clientOf(cluster, 'client').transaction(async (tx) => {
    await Promise.all(['a', 'b', 'c'].map((key) => tx.getForUpdate(key)));
    tx.put('b', 'written');
    return tx.attempt;
  });
  expect(await cluster.run(attempts)).toBe(1);
});

test('a read beside the first lock keeps the snapshot, so that no update is lost', async () => {
  await using cluster = await TestCluster.start(1);
  const db = clientOf(cluster, 'client');
  const tx = await cluster.run(db.begin());
  await cluster.run(db.transaction(async (other) => other.put('b', 'unseen')));
  expect(await cluster.run(Promise.all([tx.getForUpdate('a'), tx.get('b')]))).toEqual([undefined, undefined]);
  tx.put('b', 'overwritten');
  await expect(cluster.run(tx.commit())).rejects.toMatchObject({ code: 'conflict' });
});

test('a lock that arrives after the rollback is given up', async () => {
  await using cluster = await TestCluster.start(1);
  const through = intercepting('KvPessimisticLock', (send) => tx.rollback().then(send));
  const tx = await cluster.run(clientOf(cluster, 'client', { through }).begin());
  await expect(cluster.run(tx.getForUpdate('key'))).rejects.toMatchObject({ code: 'transactionEnded' });
  const other = await cluster.run(clientOf(cluster, 'other').begin());
  expect(await cluster.run(other.getForUpdate('key', { waitMs: 500 }))).toBeUndefined();
});

test('a transaction that cannot tell whether it has a lock writes nothing more', async () => {
  await using cluster = await TestCluster.start(1);
  const through = intercepting('KvPessimisticLock', (send) => send().then(() => lostAnswer));
  const writing = clientOf(cluster, 'client', { through }).transaction(async (tx) => {
    await tx.getForUpdate('key').catch(() => {});
    tx.put('key', 'written');
  });
  await expect(cluster.run(writing)).rejects.toMatchObject({ code: 'unavailable' });
});
