import type { StoreChannels } from '@flotilla/client';
import { flotillapb, kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { collectionPrefix, prefixEnd } from '@flotilla/region';
import { ProtocolClient, TestCluster, userOf } from '@flotilla/test-harness';
import { clusterKeyOf, timestampOf } from '@flotilla/transaction';
import { leaderTimestamp } from '@flotilla/transaction/store';
import { expect, test } from 'vitest';
import { intercepting, lostAnswer } from '../faulty-channels.ts';

const { kvBatchRead } = flotillapb.Transactions;
const keyIn = (name: string, key: string) => Buffer.concat([collectionPrefix(name), Buffer.from(key)]);
const keys = Array.from({ length: 20 }, (_, at) => `k${String(at).padStart(2, '0')}`);

async function valuesOf<Value>(entries: AsyncIterable<{ readonly value: Value }>): Promise<Value[]> {
  const values: Value[] = [];
  for await (const { value } of entries) values.push(value);
  return values;
}

/** A client that has written `keys` to the collections `a` and `b`, with the names of the calls that it makes from then on. */
async function sceneOf(cluster: TestCluster, faults = (inner: StoreChannels) => inner) {
  const calls: string[] = [];
  const noting = (inner: StoreChannels): StoreChannels => ({
    ...intercepting('no call', (send) => send())(inner),
    attempt(storeId, method, ...rest) {
      calls.push(method.path.replace(/.*\//, ''));
      return inner.attempt(storeId, method, ...rest);
    },
  });
  const db = cluster.createTransactionClient('client', { through: (inner) => noting(faults(inner)) });
  const [a, b] = [db.collection<string>('a'), db.collection<string>('b')];
  for (const one of [a, b]) await cluster.run(one.batch(keys.map((key) => ({ type: 'put', key, value: key }))));
  const readAll = async () => {
    calls.length = 0;
    const reading = db.transaction((tx) =>
      Promise.all([
        tx.in(a).getMany([...keys, 'absent']),
        tx.in(b).get('k07'),
        valuesOf(tx.in(a).scan({ prefix: 'k0', limit: 2 })),
        valuesOf(tx.in(b).scan({ prefix: 'k1', limit: 2, reverse: true })),
      ]),
    );
    expect(await cluster.run(reading)).toEqual([[...keys, undefined], 'k07', ['k00', 'k01'], ['k19', 'k18']]);
    return [...calls];
  };
  calls.length = 0;
  return { a, b, calls, db, readAll };
}

function now(cluster: TestCluster): bigint {
  const { logical, physical } = cluster.scheduler.allocateTimestamps(1);
  return timestampOf(physical, logical);
}

test('the reads of one turn take one request for each store, also after splits and changes of leaders', async () => {
  await using cluster = await TestCluster.start(3);
  const { readAll } = await sceneOf(cluster);
  expect(await readAll()).toEqual(['KvBatchRead']);
  const bounds = [keyIn('a', 'k10'), collectionPrefix('b')].map(clusterKeyOf);
  for (const bound of bounds) await cluster.orders.split(bound);
  const lead = (bound: Uint8Array, node: number) =>
    cluster.orders.transferLeader(cluster.scheduler.mustRegion(bound).id, cluster.nodes[node]!);
  for (const bound of [new Uint8Array(0), ...bounds]) await lead(bound, 0);
  await readAll();
  expect(await readAll()).toEqual(['KvBatchRead']);
  await lead(bounds[1]!, 1);
  await readAll();
  expect(await readAll()).toEqual(['KvBatchRead', 'KvBatchRead']);
});

test('more reads than a request takes, and more bytes than an answer holds, all arrive', async () => {
  await using cluster = await TestCluster.start(1);
  const { a, calls, db } = await sceneOf(cluster);
  const view = (await cluster.run(db.snapshot())).in(a);
  const gets = Array.from({ length: 300 }, (_, at) => view.get(keys[at % 20]!));
  const scans = keys.map((prefix) => valuesOf(view.scan({ prefix })));
  expect(await cluster.run(Promise.all(gets))).toEqual(gets.map((_, at) => keys[at % 20]));
  expect((await cluster.run(Promise.all(scans))).flat()).toEqual(keys);
  expect(calls).toEqual(['KvBatchRead', 'KvBatchRead', 'KvBatchRead']);
  await cluster.run(a.put('large', 'x'.repeat(3 * 1024 * 1024)));
  calls.length = 0;
  const values = await cluster.run(a.getMany(Array<string>(6).fill('large')));
  expect(values.map((value) => value?.length)).toEqual(Array(6).fill(3 * 1024 * 1024));
  expect(calls).toEqual(['KvBatchRead', 'KvBatchRead', 'KvBatchRead']);
});

test('a store that lacks the call gets single reads', async () => {
  await using cluster = await TestCluster.start(1);
  const cause = Object.assign(new Error('unknown'), { code: 12 });
  const { readAll } = await sceneOf(
    cluster,
    intercepting('KvBatchRead', async () => ({ type: 'refused', isInvalid: false, cause })),
  );
  expect(new Set(await readAll())).toEqual(new Set(['KvBatchRead', 'KvGet', 'KvScan']));
});

test('a read without permission fails alone', async () => {
  await using cluster = await TestCluster.start(1);
  await sceneOf(cluster);
  const db = cluster.createTransactionClient('user', { admit: userOf(cluster, 'a') });
  const view = await cluster.run(db.snapshot());
  const reads = ['a', 'b'].map((name) => view.in(db.collection(name)).get('k01'));
  expect(await cluster.run(Promise.allSettled(reads))).toMatchObject([
    { value: 'k01' },
    { reason: { code: 'rejected' } },
  ]);
});

test('a batch has the bounds and permissions of its reads, and tells no foreign primary key', async () => {
  await using cluster = await TestCluster.start(1);
  await sceneOf(cluster);
  await cluster.until('the leader has reported', () => cluster.scheduler.regions()[0]?.leader !== undefined);
  const [key, primaryLock] = [keyIn('a', 'k01'), keyIn('b', 'secret')];
  const mutations = [primaryLock, key].map((key) => kvrpcpb.Mutation.create({ key, value: Buffer.from('\x001') }));
  const prewrite = { mutations, primaryLock, startVersion: now(cluster), lockTtl: 60_000 };
  await cluster.run(new ProtocolClient(cluster, 'root').send(clusterKeyOf(key), tinykvpb.TinyKv.kvPrewrite, prewrite));
  const user = new ProtocolClient(cluster, 'user', userOf(cluster, 'a'));
  const send = async (fields: Partial<kvrpcpb.BatchReadRequest>) => {
    const outcome = await cluster.run(user.send(clusterKeyOf(key), kvBatchRead, fields));
    if (outcome.type !== 'answered') throw outcome.cause;
    return outcome.response;
  };
  const version = now(cluster);
  const get = kvrpcpb.GetRequest.create({ key, version });
  const scan = kvrpcpb.ScanRequest.create({ startKey: key, endKey: prefixEnd(key), version, limit: 1 });
  const { peers, regionEpoch } = cluster.region;
  const context = kvrpcpb.Context.create({ regionId: 999, regionEpoch, peer: peers[0] });
  const further = (fields: Partial<kvrpcpb.RegionReads>) => ({
    further: [kvrpcpb.RegionReads.create({ context, ...fields })],
  });
  const told = { error: { locked: { key, primaryLock: key } } };
  expect((await send({ gets: [get], scans: [scan], ...further({ gets: [get] }) })).regions).toMatchObject([
    { gets: [told], scans: [{ pairs: [told] }] },
    { gets: [], scans: [] },
  ]);
  const denied = { code: 'permissionDenied' };
  await expect(send(further({ gets: [{ ...get, key: primaryLock }] }))).rejects.toMatchObject(denied);
  await expect(send({ scans: [{ ...scan, endKey: primaryLock }] })).rejects.toMatchObject(denied);
  await expect(send({ gets: Array(256).fill(get), ...further({ gets: [get] }) })).rejects.toThrow('257 gets');
  await expect(send({ scans: [{ ...scan, version: leaderTimestamp }] })).rejects.toThrow('scans[0].version');
  const future = { ...get, version: version + timestampOf(3_600_000, 0) };
  await expect(send(further({ gets: [future] }))).rejects.toThrow('has not given it out yet');
});

test('a batch leaves out the entries that have expired', async () => {
  await using cluster = await TestCluster.start(1);
  const { a } = await sceneOf(cluster);
  await cluster.run(a.put('brief', 'x', { ttlMs: 10 }));
  await cluster.sleep(10);
  expect(await cluster.run(a.getMany(['brief', 'k01', 'brief']))).toEqual([undefined, 'k01', undefined]);
});

test('a commit does not read again the indexed entries that its transaction has read', async () => {
  await using cluster = await TestCluster.start(1);
  const { calls, db } = await sceneOf(cluster);
  const users = db.collection<{ team: string }>('users');
  await cluster.run(users.createIndex('team', { on: 'team' }));
  for (const name of ['ada', 'bob']) await cluster.run(users.put(name, { team: 'red' }));
  calls.length = 0;
  const moving = db.transaction(async (tx) => {
    for (const user of await tx.in(users).getMany(['ada', 'bob'])) user!.team = 'changed by the caller';
    for (const name of ['ada', 'bob']) tx.in(users).put(name, { team: 'blue' });
  });
  await cluster.run(moving);
  expect(calls).toEqual(['KvBatchRead', 'KvPrewrite']);
  expect(await cluster.run(users.checkIndex('team'))).toMatchObject({ indexed: 2, faults: [] });
});

test.each(['get', 'getMany', 'scan'] as const)('a %s waits in the store for a commit under way', async (call) => {
  await using cluster = await TestCluster.start(1);
  const { a, calls, db } = await sceneOf(cluster);
  const read = async () => {
    const view = (await db.snapshot()).in(a);
    if (call === 'get') return view.get('k01');
    return (await (call === 'scan' ? valuesOf(view.scan({ prefix: 'k01' })) : view.getMany(['k01', 'k02'])))[0];
  };
  const write = async (value: string, commit: Parameters<typeof intercepting>[1]) => {
    const through = intercepting('KvCommit', commit);
    const writer = cluster.createTransactionClient(value, { through, config: { onePhaseCommit: false } });
    await cluster.run(writer.transaction(async (tx) => tx.in(writer.collection('a')).put('k01', value)));
  };
  await write('slow', (send) => cluster.clock.timers.sleep(50).then(send));
  expect(await cluster.run(read())).toBe('slow');
  expect(calls).toHaveLength(1);
  // A lock that stays is asked about after the wait.
  await write('dying', async () => lostAnswer);
  expect(await cluster.run(read())).toBe('dying');
  expect(calls).toContain('KvCheckTxnStatus');
});
