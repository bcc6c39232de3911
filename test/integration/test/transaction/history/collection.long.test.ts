import { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting, losingFirstAnswer, lostAnswer } from '../faulty-channels.ts';
import { clientOf } from '../text-client.ts';

test.each([
  { when: 'at once', earlier: 0 },
  { when: 'after collections for which the lock was too young', earlier: 2 },
])('a lock is committed before the record of its primary key is collected: $when', async ({ earlier }) => {
  await using cluster = await TestCluster.start(1);
  await cluster.orders.split(clusterKeyOf(Buffer.from('m')));
  await cluster.sleep(1_000);
  const through = intercepting('KvCommit', async (send, count) => (count === 1 ? send() : lostAnswer));
  const dying = clientOf(cluster, 'dying', { through, config: { maxAsyncCommitKeys: 0 } });
  await cluster.run(
    dying.transaction(async (tx) => {
      tx.put('a', 'first');
      tx.put('z', 'first');
    }),
  );
  const db = clientOf(cluster, 'client');
  await cluster.run(db.transaction(async (tx) => tx.put('a', 'second')));
  for (let round = 0; round < earlier; round += 1) await cluster.run(db.collect(60_000));
  await cluster.sleep(10_000);
  await cluster.run(db.collect(0));
  expect(await cluster.run(db.transaction((tx) => tx.getMany(['a', 'z'])))).toEqual(['second', 'first']);
});

test.each([
  { method: 'KvPrewrite', config: {} },
  { method: 'KvCommit', config: { onePhaseCommit: false, maxAsyncCommitKeys: 0 } },
])(
  'the outcome is unknown when the answer of $method is lost and the commit is collected',
  async ({ config, method }) => {
    await using cluster = await TestCluster.start(1);
    const other = clientOf(cluster, 'other');
    const through = losingFirstAnswer(method, async () => {
      await other.transaction(async (tx) => tx.put('key', 'second'));
      await cluster.clock.timers.sleep(200);
      await other.collect(0);
    });
    const writing = clientOf(cluster, 'writer', { through, config }).transaction(async (tx) => tx.put('key', 'first'));
    await expect(cluster.run(writing)).rejects.toMatchObject({ code: 'outcomeUnknown' });
  },
);

test('a lock that is kept alive holds collection back for an hour at most', async () => {
  await using cluster = await TestCluster.start(1);
  const db = clientOf(cluster, 'client', { config: { lockTtlMs: 60_000 } });
  const forgotten = await cluster.run(db.begin());
  await cluster.run(forgotten.getForUpdate('a'));
  await cluster.sleep(1_000);
  expect(await cluster.run(db.collect(0))).toMatchObject({ skippedRegions: 1 });
  await cluster.sleep(3_600_000);
  expect(await cluster.run(db.collect(0))).toMatchObject({ skippedRegions: 0 });
  await cluster.run(db.transaction(async (tx) => tx.put('a', 'free')));
  await expect(cluster.run(forgotten.commit())).rejects.toMatchObject({ code: 'snapshotExpired' });
});
