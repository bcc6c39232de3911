import type { StoreChannels } from '@flotilla/client';
import { TestCluster } from '@flotilla/test-harness';
import type { ChangeWithPrevious, TransactionError } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting, losingFirstAnswer, lostAnswer } from '../faulty-channels.ts';
import { pass } from '../queue/queue-processes.ts';

type Watch = AsyncIterableIterator<ChangeWithPrevious<string>>;

/** The next changes, each as its type, its previous value and its value. */
async function take(cluster: TestCluster, watch: Watch, count: number): Promise<string[]> {
  const results = await cluster.run(Promise.all(Array.from({ length: count }, () => watch.next())));
  return results.map(({ value: { previous, type, value } }) => `${type} ${previous?.[0] ?? '-'} ${value?.[0] ?? '-'}`);
}

test('an add whose answer is lost stores once, and one that stays unanswered tells its key', async () => {
  await using cluster = await TestCluster.start(1);
  const items = cluster.createTransactionClient('reader').collection('items');
  const once = losingFirstAnswer('KvWriteEntry', () => items.clear());
  await cluster.run(cluster.createTransactionClient('a', { through: once }).collection('items').add(1));
  expect(await cluster.run(items.count())).toBe(0);
  const always = intercepting('KvWriteEntry', (send) => send().then(() => lostAnswer));
  const adding = cluster
    .createTransactionClient('b', { through: always })
    .collection('items')
    .add(2, { timeoutMs: 500 });
  const { code, key = [] } = (await cluster.run(adding.catch((error) => error))) as TransactionError;
  expect([code, (await cluster.run(items.page())).entries]).toMatchObject([
    'outcomeUnknown',
    [{ key: Buffer.from(key).toString(), value: 2 }],
  ]);
});

test('previous is the same live, after a resume and after a restart, and a reset takes the place of what is gone', async () => {
  await using cluster = await TestCluster.start(1, { sweepsExpiredKeys: true });
  const client = cluster.createTransactionClient('client');
  const items = client.collection<string>('items');
  const after = await cluster.run(items.put('k', 'a'));
  // The value that the first change replaces is older than all history.
  await pass(cluster, 2_000);
  await cluster.run(client.collect(1_000));
  const live = items.watch({ previous: true });
  const plain = items.watch({});
  const { version } = (await cluster.run(live.next())).value;
  await cluster.run(plain.next());
  await cluster.run(items.put('k', 'b'.repeat(2_000)));
  await cluster.run(client.transaction((tx) => tx.in(items).getForUpdate('k')));
  await cluster.run(items.delete('k'));
  await cluster.run(items.put('k', 'c', { ttlMs: 100 }));
  const changes = ['put a b', 'delete b -', 'put - c', 'expire c -'];
  expect(await take(cluster, live, 4)).toEqual(changes);
  expect((await cluster.run(plain.next())).value).not.toHaveProperty('previous');
  await Promise.all([live.return?.(), plain.return?.()]);
  for (const node of [undefined, cluster.nodes[0]]) {
    if (node !== undefined) await cluster.stop(node).then(() => cluster.restart(node));
    const resumed = items.watch({}, { after: version, previous: true });
    expect(await take(cluster, resumed, 5)).toEqual([...changes, 'current - -']);
    await resumed.return?.();
  }
  await cluster.run(items.put('k', 'd'));
  await pass(cluster, 2_000);
  await cluster.run(client.collect(1_000));
  const late = items.watch({}, { after, previous: true });
  expect(await take(cluster, late, 3)).toEqual(['reset - -', 'put - d', 'current - -']);
});

test('a page of 20 needs the requests of a scan of 20, but for the entry that it looks ahead', async () => {
  await using cluster = await TestCluster.start(1);
  let scans = 0;
  let gets = 0;
  const countScans = intercepting('KvScan', (send) => send().finally(() => scans++));
  const countGets = intercepting('KvGet', (send) => send().finally(() => gets++));
  const through = (inner: StoreChannels) => countScans(countGets(inner));
  const items = cluster.createTransactionClient('client', { through }).collection<{ n: number }>('items');
  await cluster.run(items.createIndex('n', { on: 'n' }));
  await cluster.run(items.batch(Array.from({ length: 50 }, (_, n) => ({ type: 'put', key: `${n}`, value: { n } }))));
  const costOf = async (call: () => Promise<unknown>) => {
    await cluster.run(call());
    scans = 0;
    gets = 0;
    await cluster.run(call());
    return { scans, gets };
  };
  for (const source of [items, items.by('n')]) {
    const { cursor } = await cluster.run(source.page({ limit: 20 }));
    const ofScan = await costOf(async () => {
      for await (const _ of source.scan({ limit: 20 }));
    });
    const ofPage = await costOf(() => source.page({ limit: 20, cursor }));
    expect(ofPage.scans).toBe(ofScan.scans);
    expect(ofPage.gets).toBeLessThanOrEqual(ofScan.gets + 1);
  }
});
