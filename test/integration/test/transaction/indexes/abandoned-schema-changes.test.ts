// A node finishes schema changes with its own rights, from records that any writer of the collection can have written.
import { kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { collectionPrefix, entriesPrefix, indexCatalogKey, indexJobKey, indexRowsPrefix } from '@flotilla/region';
import { ProtocolClient, TestCluster, userOf } from '@flotilla/test-harness';
import { clusterKeyOf, createTransactionClient, encodeTuple } from '@flotilla/transaction';
import { expect, test } from 'vitest';

type Mutation = readonly [key: Uint8Array, value: Uint8Array];

const index = { id: '1', name: 'n', on: ['n'], unique: false, isReady: false, keys: 'text' };
const json = (record: unknown) => Buffer.from(`\0${JSON.stringify(record)}`);

async function start(): Promise<TestCluster> {
  const cluster = await TestCluster.start(1, { sweepsExpiredKeys: true });
  await cluster.until('the leader is known', () => cluster.scheduler.getRegion(Buffer.of(0))?.leader !== undefined);
  return cluster;
}

/** The two records of a build that nobody runs. */
function buildOf(collection: string, change: object = {}, definition: object = {}): Mutation[] {
  const catalog = { generation: '2', indexes: [{ ...index, ...definition }], dropped: [], failures: [] };
  return [
    [indexCatalogKey(collection), json(catalog)],
    [indexJobKey(collection), json({ runner: 0, fenced: '0', ...change })],
  ];
}

/** Writes stored keys one by one, as the user of a collection or else as root. With `lockTtl` the keys are only locked. */
async function write(cluster: TestCluster, writes: Mutation[], options: { user?: string; lockTtl?: number } = {}) {
  const { lockTtl, user } = options;
  const client = new ProtocolClient(cluster, 'writer', user === undefined ? undefined : userOf(cluster, user));
  const clock = cluster.createTransactionClient('clock').collection('clock');
  for (const [key, value] of writes) {
    const startVersion = BigInt(`0x${(await cluster.run(clock.put('now', 0))).slice(0, 16)}`);
    const mutations = [kvrpcpb.Mutation.create({ key, value })];
    const fields = { mutations, primaryLock: key, startVersion, lockTtl: lockTtl ?? 3_000, tryOnePc: !lockTtl };
    const outcome = await cluster.run(client.send(clusterKeyOf(key), tinykvpb.TinyKv.kvPrewrite, fields));
    expect(outcome).toMatchObject({ type: 'answered', response: { errors: [], regionError: undefined } });
  }
}

async function stateOf(cluster: TestCluster, collection: string): Promise<string | undefined> {
  return (await cluster.run(cluster.createTransactionClient('reader').collection(collection).indexes()))[0]?.state;
}

test("a cursor before the collection brings nothing of other collections into a user's index", async () => {
  await using cluster = await start();
  const root = cluster.createTransactionClient('root');
  await cluster.run(root.collection('accounts').put('ada', { n: 'secret' }));
  await cluster.run(root.collection('shop').put('own', { n: 'own' }));
  const filling = { id: '1', after: Buffer.from(entriesPrefix).toString('base64'), entries: 0 };
  await write(cluster, buildOf('shop', { fenced: '2', filling }), { user: 'shop' });
  await cluster.sleep(3_000);
  expect(await cluster.run(root.collection('shop').by('n').count())).toBe(1);
  expect(await cluster.run(root.collection('shop').checkIndex('n'))).toMatchObject({ indexed: 1, faults: [] });
});

test('an abandoned build does not wait for the builds of other collections, however those are stuck', async () => {
  await using cluster = await start();
  const lockTtl = 3_000_000;
  for (let number = 0; number < 16; number += 1) {
    const name = `locked ${number}`;
    await write(cluster, [[Buffer.concat([collectionPrefix(name), Buffer.from('k')]), json({})]], { lockTtl });
    await write(cluster, buildOf(name));
  }
  await cluster.sleep(22_000);
  await write(cluster, buildOf('shop'));
  await cluster.sleep(3_000);
  expect([await stateOf(cluster, 'locked 0'), await stateOf(cluster, 'shop')]).toEqual(['building', 'ready']);
});

test('an abandoned build is taken over within seconds beside a build that has a live runner', async () => {
  await using cluster = await start();
  const keepRunning = async (seconds: number): Promise<void> => {
    for (let left = seconds; left > 0; left -= 1) {
      await write(cluster, buildOf('busy', { runner: 7 }));
      await cluster.sleep(1_000);
    }
  };
  await keepRunning(2);
  await write(cluster, buildOf('shop', { runner: 8 }));
  await keepRunning(5);
  expect([await stateOf(cluster, 'busy'), await stateOf(cluster, 'shop')]).toEqual(['building', 'ready']);
});

test('a node that takes over the deletion of rows waits for the lease of the former runner only once', async () => {
  await using cluster = await start();
  const catalog = { generation: '9', indexes: [index], dropped: ['2', '3', '4', '5'], failures: [] };
  await write(cluster, [
    [indexCatalogKey('shop'), json(catalog)],
    [indexJobKey('shop'), json({ runner: 8, fenced: '9' })],
  ]);
  await cluster.sleep(6_000);
  expect(await stateOf(cluster, 'shop')).toBe('ready');
});

test('a schema change is found in any region, also behind a locked one', async () => {
  await using cluster = await start();
  await cluster.orders.split(clusterKeyOf(indexJobKey('m')));
  await write(cluster, [[indexJobKey('other'), json({})]], { user: 'other', lockTtl: 3_000_000 });
  await write(cluster, buildOf('shop'));
  await cluster.sleep(3_000);
  expect(await stateOf(cluster, 'shop')).toBe('ready');
});

test('a node comes to rest after records that break the rules', async () => {
  await using cluster = await start();
  await cluster.run(cluster.createTransactionClient('root').collection('b').put('k', { n: 1 }));
  await write(cluster, [
    [indexJobKey('a'), Buffer.from('\0no JSON')],
    ...buildOf('b', { fenced: '2', filling: { id: '1', after: 7 } }),
    [Buffer.concat([indexJobKey(''), Buffer.of(0xff)]), json({})],
  ]);
  await cluster.sleep(5_000);
  expect(await stateOf(cluster, 'b')).toBe('ready');
  const { scheduler } = cluster;
  const allocate = scheduler.allocateTimestamps.bind(scheduler);
  let timestamps = 0;
  scheduler.allocateTimestamps = (count) => {
    timestamps += 1;
    return allocate(count);
  };
  await cluster.sleep(20_000);
  expect(timestamps).toBe(0);
});

test("rows that a user has written, with an impossible or a very large owner, do not stop a node's backfill", async () => {
  await using cluster = await start();
  const shop = cluster.createTransactionClient('root').collection('shop');
  const numbers = Array.from({ length: 40 }, (_, at) => at);
  await cluster.run(shop.batch(numbers.map((n) => ({ type: 'put', key: `k${n}`, value: { n } }))));
  await cluster.run(shop.put('large', 'x'.repeat(1_000_000)));
  const rowOf = (n: number) =>
    Buffer.concat([indexRowsPrefix('shop'), Buffer.of(0, 0, 0, 0, 0, 0, 0, 1), encodeTuple('n', [n])]);
  const rows = numbers.map((n): Mutation => [rowOf(n), Buffer.from(`\0${n === 0 ? 'k'.repeat(9_000) : 'large'}`)]);
  await write(cluster, [...rows, ...buildOf('shop', {}, { unique: true })], { user: 'shop' });
  await cluster.sleep(5_000);
  expect(await cluster.run(shop.checkIndex('n'))).toMatchObject({ indexed: 40, faults: [] });
});

test.each([true, false])(
  'a build whose runner is known to be dead (%s) is taken over without a wait',
  async (isDead) => {
    await using cluster = await start();
    await write(cluster, buildOf('shop', { runner: 7 }));
    const localStore = { storeId: 0, call: () => undefined, isOfDeadProcess: () => isDead };
    const client = createTransactionClient({ ...cluster.transactionClientOptions('heir'), localStore });
    const startMs = cluster.world.nowMs;
    await cluster.run(client.collection('shop').createIndex('n', { on: ['n'] }));
    expect(cluster.world.nowMs - startMs < 1_000).toBe(isDead);
  },
);
