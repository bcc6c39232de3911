// What indexes need from a cluster: stores that refuse other writers in every region, and that finish a build.
import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix, indexRowsPrefix } from '@flotilla/region';
import { TestCluster, type TestNode } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting } from '../faulty-channels.ts';

const keyOf = (key: string) => Buffer.concat([collectionPrefix('users'), Buffer.from(key)]);

/** One store with three regions: the catalog with the keys before `m`, the other keys, and the rows. */
async function splitCluster(): Promise<TestCluster> {
  const cluster = await TestCluster.start(1, { sweepsExpiredKeys: true });
  for (const key of [keyOf('m'), indexRowsPrefix('users')]) await cluster.orders.split(clusterKeyOf(key));
  return cluster;
}

test('a client that knew of no index keeps it, also in a transaction that is not run again', async () => {
  await using cluster = await splitCluster();
  const [owner, early, late] = ['owner', 'early', 'late'].map((name) => cluster.createTransactionClient(name));
  const users = owner!.collection('users');
  await cluster.run(early!.collection('users').put('zoe', { email: 'z' }));
  const tx = await cluster.run(late!.begin());
  tx.in(late!.collection('users')).put('al', { email: 'a' });
  tx.in(late!.collection('users')).put('yan', { email: 'y' });
  tx.put('plain', 'key');
  await cluster.run(users.createIndex('email', { on: 'email', unique: true }));
  await cluster.run(tx.commit());
  const taking = early!.collection('users').put('zed', { email: 'a' });
  await expect(cluster.run(taking)).rejects.toMatchObject({ code: 'duplicate', keys: ['al', 'zed'] });
  expect(await cluster.run(users.checkIndex('email'))).toMatchObject({ indexed: 3, faults: [] });
  await cluster.run(users.dropIndex('email'));
  await cluster.run(early!.collection('users').put('zed', { email: 'a' }));
});

test('a hit in a unique index reads no catalog, and the client still notices when the index changes', async () => {
  await using cluster = await splitCluster();
  let gets = 0;
  const through = intercepting('KvGet', (send) => send().finally(() => gets++));
  const users = cluster.createTransactionClient('owner').collection('users');
  const id = cluster.createTransactionClient('reader', { through }).collection('users').by('id');
  await cluster.run(users.put('ada', { email: 'a', phone: 'p' }));
  await cluster.run(users.createIndex('id', { on: 'email', unique: true }));
  expect(await cluster.run(id.get('p'))).toBeUndefined();
  gets = 0;
  expect([(await cluster.run(id.getEntry('a')))?.key, gets]).toEqual(['ada', 2]);
  await cluster.run(users.dropIndex('id'));
  await expect(cluster.run(id.get('a'))).rejects.toThrow('has no index');
  await cluster.run(users.createIndex('id', { on: 'phone', unique: true }));
  expect([(await cluster.run(id.getEntry('p')))?.key, await cluster.run(id.get('a'))]).toEqual(['ada', undefined]);
});

test('a write that keeps no rows is refused by name, in a region that was split off after the build too', async () => {
  await using cluster = await splitCluster();
  const users = cluster.createTransactionClient('client').collection('users');
  const node = cluster.nodes[0] as TestNode;
  const putAsEarlierClient = async () => {
    const { id: regionId, peers, regionEpoch } = cluster.scheduler.mustRegion(clusterKeyOf(keyOf('zoe')));
    const startTs = BigInt(`0x${(await cluster.run(users.put('al', {}))).slice(0, 16)}`);
    const context = kvrpcpb.Context.create({ regionId, regionEpoch, peer: peers[0] });
    const write = kvrpcpb.WriteEntryRequest.create({
      context,
      key: keyOf('zoe'),
      startTs,
      value: Buffer.from('\x001'),
    });
    const answer = node.calls?.call(flotillapb.Transactions.kvWriteEntry.path, write);
    return (await cluster.run(answer as Promise<kvrpcpb.WriteEntryResponse>)).regionError;
  };
  await cluster.run(users.createIndex('email', { on: 'email' }));
  await cluster.orders.split(clusterKeyOf(keyOf('t')));
  await cluster.sleep(2_000);
  expect(await putAsEarlierClient()).toMatchObject({
    invalidRequest: {},
    message: expect.stringContaining('collection "users" has indexes'),
  });
  await cluster.run(users.dropIndex('email'));
  expect(await putAsEarlierClient()).toBeUndefined();
});

test('a build waits for a transaction that was prewritten before it', async () => {
  await using cluster = await splitCluster();
  const slowCommit = intercepting('KvCommit', (send) => cluster.clock.timers.sleep(1_000).then(send));
  const config = { onePhaseCommit: false, maxAsyncCommitKeys: 0 };
  const slow = cluster.createTransactionClient('slow', { config, through: slowCommit });
  const users = cluster.createTransactionClient('builder').collection('users');
  const writing = slow.collection('users').batch([{ type: 'put', key: 'zoe', value: { email: 'z' } }]);
  await cluster.sleep(300);
  await cluster.run(Promise.all([writing, users.createIndex('email', { on: 'email' })]));
  expect(await cluster.run(users.by('email').count('z'))).toBe(1);
});

test('the store finishes a build whose caller has gone, also after a restart', async () => {
  await using cluster = await splitCluster();
  const leaving = cluster.createTransactionClient('leaving', { config: { scanPagePairs: 2 } }).collection('users');
  await cluster.run(leaving.batch(['a', 'b', 'x', 'y'].map((key) => ({ type: 'put', key, value: { n: key } }))));
  const stop = new AbortController();
  const onProgress = ({ done }: { readonly done: number }) => done > 0 && stop.abort();
  const building = leaving.createIndex('n', { on: 'n', signal: stop.signal, onProgress });
  await expect(cluster.run(building)).rejects.toMatchObject({ code: 'cancelled' });
  const users = cluster.createTransactionClient('other').collection('users');
  expect(await cluster.run(users.indexes())).toMatchObject([{ state: 'building', done: 1 }]);
  await expect(cluster.run(users.by('n').get('a'))).rejects.toMatchObject({ code: 'unavailable' });
  cluster.crash(cluster.nodes[0] as TestNode);
  await cluster.restart(cluster.nodes[0] as TestNode);
  await cluster.sleep(15_000);
  expect(await cluster.run(users.by('n').count())).toBe(4);
});

test('the check finds the entries and the rows that a writer has got wrong', async () => {
  await using cluster = await splitCluster();
  const dropsRows = intercepting('KvPrewrite', (send, _count, request) => {
    for (const mutation of (request as kvrpcpb.PrewriteRequest).mutations) {
      if (Buffer.from(mutation.key).includes(Buffer.from(indexRowsPrefix('users'))))
        Object.assign(mutation, { op: kvrpcpb.Op.Lock });
    }
    return send();
  });
  const users = cluster.createTransactionClient('client').collection('users');
  await cluster.run(users.put('ada', { n: 1 }).then(() => users.createIndex('n', { on: 'n' })));
  await cluster.run(
    cluster.createTransactionClient('faulty', { through: dropsRows }).collection('users').put('ada', { n: 2 }),
  );
  expect(await cluster.run(users.checkIndex('n'))).toMatchObject({
    ...{ missing: 1, stray: 1 },
    faults: [
      { type: 'missing', key: 'ada' },
      { type: 'stray', key: 'ada' },
    ],
  });
});

test('in a transaction, own and stored entries that share a unique field sort by their keys', async () => {
  await using cluster = await TestCluster.start(1);
  const client = cluster.createTransactionClient('client');
  const users = client.collection<{ email: string }>('users');
  await cluster.run(users.createIndex('email', { on: 'email', unique: true }));
  await cluster.run(users.put('bo', { email: 'a' }));
  const own = (await cluster.run(client.begin())).in(users);
  for (const key of ['al', 'cy']) own.put(key, { email: 'a' });
  const keysOf = async (reverse: boolean) =>
    (await cluster.run(own.by('email').page({ reverse }))).entries.map(({ key }) => key).join();
  expect([await keysOf(false), await keysOf(true)]).toEqual(['al,bo,cy', 'cy,bo,al']);
});
