import { indexRowsPrefix } from '@flotilla/region';
import { TestCluster, type TransactionClientPlan } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting } from '../faulty-channels.ts';

/** Rows in another region than their entries leave the deletions to transactions. */
const splitOffRows = (cluster: TestCluster) => cluster.orders.split(clusterKeyOf(indexRowsPrefix('notes')));

/** Forty entries of one tenant, and their index in another client. */
async function filled(cluster: TestCluster, plan: TransactionClientPlan) {
  const notes = cluster.createTransactionClient('writer').collection('notes');
  await cluster.run(notes.createIndex('tenant', { on: ['tenant', 'rank'] }));
  const values = Array.from({ length: 40 }, (_, rank) => ({ tenant: 'acme', rank }));
  await cluster.run(notes.batch(values.map((value) => ({ type: 'put', key: `${value.rank}`, value }))));
  return { notes, index: cluster.createTransactionClient('eraser', plan).collection('notes').by('tenant') };
}

test.each(['KvClearEntries', 'KvPrewrite'])(
  'entries that leave the range before a %s stay, and those that move within it go',
  async (call) => {
    await using cluster = await TestCluster.start(1);
    if (call === 'KvPrewrite') await splitOffRows(cluster);
    const change = async () => {
      // One of each pair is in the piece that is about to commit.
      for (const key of ['0', '30']) await notes.put(key, { tenant: 'other', rank: 0 });
      for (const key of ['1', '31', 'new']) await notes.put(key, { tenant: 'acme', rank: -1 });
      for (const key of ['2', '32']) await notes.delete(key);
    };
    let changing: Promise<void> | undefined;
    const through = intercepting(call, (send) => {
      changing ??= change();
      return changing.then(send);
    });
    const { index, notes } = await filled(cluster, { through });
    expect(await cluster.run(index.clear('acme'))).toBe(36);
    expect((await cluster.run(notes.page())).entries.map(({ key }) => key)).toEqual(['0', '30', 'new']);
    expect(await cluster.run(notes.checkIndex('tenant'))).toMatchObject({ faults: [] });
  },
);

test('a clear that was given up leaves the rest to the next, in pieces that fit a transaction', async () => {
  await using cluster = await TestCluster.start(1);
  await splitOffRows(cluster);
  const controller = new AbortController();
  const through = intercepting('KvPrewrite', (send, count) => send().finally(() => count === 3 && controller.abort()));
  const { index, notes } = await filled(cluster, { through, config: { maxTransactionKeys: 10 } });
  const clearing = cluster.run(index.clear('acme', { signal: controller.signal }));
  await expect(clearing).rejects.toMatchObject({ code: expect.stringMatching(/cancelled|outcomeUnknown/) });
  const { entries, faults } = await cluster.run(notes.checkIndex('tenant'));
  expect([entries > 0 && entries < 40, faults]).toEqual([true, []]);
  expect([await cluster.run(index.clear('acme')), await cluster.run(notes.count())]).toEqual([entries, 0]);
});
