// The rows of an index come a page at a time, and go by their range.
import { dataRange } from '@flotilla/engine';
import type { kvrpcpb } from '@flotilla/protocol';
import { indexJobKey, indexRowsPrefix, prefixEnd } from '@flotilla/region';
import { createSeededRandom } from '@flotilla/runtime';
import { TestCluster, type TestNode } from '@flotilla/test-harness';
import { clusterKeyOf, purge } from '@flotilla/transaction';
import { TransactionStore } from '@flotilla/transaction/store';
import { expect, test, vi } from 'vitest';
import { intercepting, losingFirstAnswer } from '../faulty-channels.ts';

interface User {
  readonly team: string;
  readonly email: string;
  readonly tags?: readonly string[];
}

const rowsPrefix = indexRowsPrefix('users');
const puts = (count: number) =>
  Array.from({ length: count }, (_, n) => ({
    type: 'put' as const,
    key: `k${n}`,
    value: { team: `t${n % 7}`, email: `e${n}` },
  }));

/** The records in the range of the rows, without those that a region keeps about itself. */
async function storedRows(cluster: TestCluster): Promise<number> {
  const [start, end] = [clusterKeyOf(rowsPrefix), clusterKeyOf(prefixEnd(rowsPrefix))];
  const starts = cluster.scheduler.regions().map(({ region }) => Buffer.from(region.startKey));
  let count = 0;
  for (const family of ['write', 'history', 'default', 'lock'] as const) {
    const pairs = await cluster.run((cluster.nodes[0] as TestNode).kvEngine.scan(dataRange(family, start, end)));
    const isOwn = (key: Buffer) => starts.some((one) => one.length > 0 && key.subarray(-one.length - 2).includes(one));
    count += pairs.filter(({ key }) => family === 'write' || !isOwn(Buffer.from(key))).length;
  }
  return count;
}

async function collect(cluster: TestCluster, name: string, plan = {}) {
  await cluster.sleep(20_000);
  return cluster.run(cluster.createTransactionClient(name, plan).collect(10_000));
}

test.each([1, 2, 3, 4, 5, 6])(
  'a build beside writers and splits gives the rows of a map, from seed %i',
  async (seed) => {
    const transactionLimits = seed % 2 === 0 ? { keysPerHeadRead: 1, probedRows: 1, firstPageRecords: 2 } : {};
    await using cluster = await TestCluster.start(1, { seed, transactionLimits });
    const random = createSeededRandom(seed);
    const users = cluster.createTransactionClient('writer').collection<User>('users');
    const model = new Map<string, User>();
    const write = async (): Promise<void> => {
      const key = `k${random.integer(0, 80)}`;
      const tag = () => `g${random.integer(0, 9)}`;
      const value = { team: `t${random.integer(0, 4)}`, email: `${random.integer(0, 3)}${key}`, tags: [tag(), tag()] };
      if (random.fraction() < 0.2) await users.delete(key).then(() => model.delete(key));
      else await users.put(key, value).then(() => model.set(key, value));
    };
    // The writes fall between a run's snapshot and its pages.
    const through = intercepting('KvFillRows', async (send, count, request) => {
      for (let left = 15; left > 0; left -= 1) await write();
      const { keys } = request as kvrpcpb.FillRowsRequest;
      if (count % 3 === 0 && keys.length > 2) bounds.push(keys[keys.length >> 1] as Uint8Array);
      return send();
    });
    const bounds: Uint8Array[] = [];
    const plan = { through, config: { scanPagePairs: 3 + seed } };
    const builder = cluster.createTransactionClient('builder', plan).collection<User>('users');
    for (let left = 120; left > 0; left -= 1) await cluster.run(write());
    const indexes = [
      ['team', { on: 'team' }, (user: User) => [user.team]],
      ['email', { on: 'email', unique: true }, (user: User) => [user.email]],
      ['tags', { on: { path: 'tags', each: true } }, (user: User) => user.tags ?? []],
    ] as const;
    for (const [name, options] of indexes) {
      let isBuilt = false;
      const building = builder.createIndex(name, options).finally(() => (isBuilt = true));
      while (!isBuilt) {
        await cluster.sleep(2);
        for (const bound of bounds.splice(0)) await cluster.orders.split(clusterKeyOf(bound));
      }
      await building;
    }
    for (const [name, , fieldsOf] of indexes) {
      expect(await cluster.run(users.checkIndex(name))).toMatchObject({ indexed: model.size, faults: [] });
      for (const field of new Set([...model.values()].flatMap(fieldsOf))) {
        const keys = [...model].filter(([, user]) => fieldsOf(user).includes(field)).map(([key]) => key);
        const { entries } = await cluster.run(users.by(name).page({ equals: field, limit: 100 }));
        expect(entries.map(({ key }) => key)).toEqual(keys.sort());
      }
    }
  },
);

test('a build reads no row, and writes none in a transaction, also when an answer is lost', async () => {
  await using cluster = await TestCluster.start(1);
  let mutations = 0;
  const counting = intercepting('KvPrewrite', (send, _count, request) => {
    mutations += (request as kvrpcpb.PrewriteRequest).mutations.length;
    return send();
  });
  const through: typeof counting = (inner) => counting(losingFirstAnswer('KvFillRows', async () => {})(inner));
  await cluster.run(cluster.createTransactionClient('writer').collection('users').batch(puts(1_500)));
  const users = cluster.createTransactionClient('builder', { through }).collection('users');
  await cluster.run(users.createIndex('email', { on: 'email', unique: true }));
  expect(await cluster.run(users.checkIndex('email'))).toMatchObject({ indexed: 1_500, faults: [] });
  expect(mutations).toBeLessThan(10);
  expect(cluster.shortcuts.sums['pageHeads']).toBeGreaterThan(1_200);
});

test('a long run tells of its progress, and is not lost to a runner that takes over while it is slow', async () => {
  await using cluster = await TestCluster.start(1);
  await cluster.run(cluster.createTransactionClient('writer').collection('users').batch(puts(9_500)));
  const { timers } = cluster.clock;
  const startMs = cluster.world.nowMs;
  const builder = (name: string, delayOf: (count: number, nowMs: number) => number) => {
    const sent = { rows: 0 };
    const through = intercepting('KvFillRows', async (send, count, request) => {
      sent.rows += (request as kvrpcpb.FillRowsRequest).keys.length;
      await timers.sleep(Math.max(0, delayOf(count, cluster.world.nowMs - startMs)));
      return send();
    });
    return { sent, users: cluster.createTransactionClient(name, { through }).collection('users') };
  };
  // The first run has one page, and the second one five. Two of those outlast the lease.
  const slow = builder('slow', (count, nowMs) => (count === 1 ? 0 : nowMs < 2_700 ? 2_700 - nowMs : 900));
  const quick = builder('quick', () => 900);
  const heard: number[] = [];
  const building = slow.users.createIndex('team', { on: 'team', onProgress: ({ done }) => heard.push(done) });
  const joining = timers.sleep(200).then(() => quick.users.createIndex('team', { on: 'team' }));
  await cluster.run(Promise.all([building, joining]));
  expect(quick.sent.rows).toBeLessThanOrEqual(3 * 2_048);
  expect(heard.filter((done) => done > 1_022 && done < 9_500)).not.toEqual([]);
  expect(await cluster.run(quick.users.checkIndex('team'))).toMatchObject({ indexed: 9_500, faults: [] });
});

test.each([
  { place: 'one run', other: 'k1' },
  { place: 'two runs', other: 'k9' },
])('a unique build fails on two entries in $place, and its rows go', async ({ other }) => {
  await using cluster = await TestCluster.start(1);
  const users = cluster.createTransactionClient('client', { config: { scanPagePairs: 5 } }).collection('users');
  await cluster.run(users.batch(puts(10)).then(() => users.put(other, { email: 'e0' })));
  const building = cluster.run(users.createIndex('email', { on: 'email', unique: true }));
  await expect(building).rejects.toMatchObject({ code: 'duplicate', keys: ['k0', other] });
  await collect(cluster, 'collector');
  expect([await cluster.run(users.indexes()), await storedRows(cluster)]).toEqual([[], 0]);
});

/** An index whose rows lie in two regions, and have old versions, long values and expiries. */
async function droppable(cluster: TestCluster) {
  const db = cluster.createTransactionClient('client');
  const users = db.collection<User>('users');
  let middle: Uint8Array | undefined;
  const through = intercepting('KvFillRows', (send, _count, request) => {
    middle = (request as kvrpcpb.FillRowsRequest).keys[10];
    return send();
  });
  await cluster.run(users.batch(puts(20)));
  await cluster.run(
    cluster.createTransactionClient('builder', { through }).collection('users').createIndex('team', { on: 'team' }),
  );
  if (middle !== undefined) await cluster.orders.split(clusterKeyOf(middle));
  await cluster.run(users.put('k1', { team: 'moved', email: '' }, { ttlMs: 3_600_000 }));
  await cluster.run(users.put('k'.repeat(2_000), { team: 'long', email: '' }));
  return { db, users };
}

test('dropIndex leaves the rows to the snapshots that have the index, and they go when none is left', async () => {
  await using cluster = await TestCluster.start(1, { transactionLimits: { removedPerRequest: 4 } });
  const { db, users } = await droppable(cluster);
  const [snapshot, before] = [await cluster.run(db.snapshot()), await storedRows(cluster)];
  expect(await cluster.run(users.dropIndex('team'))).toBe(true);
  await expect(cluster.run(users.by('team').count())).rejects.toThrow('has no index');
  await cluster.run(users.put('k2', { team: 'unindexed', email: '' }));
  await cluster.run(db.collect(10_000));
  expect([await cluster.run(snapshot.in(users).by('team').count()), await storedRows(cluster)]).toEqual([21, before]);
  await cluster.run(Promise.resolve(snapshot[Symbol.asyncDispose]()));
  await collect(cluster, 'collector');
  expect(await storedRows(cluster)).toBe(0);
  const reader = await cluster.run(db.begin().then((tx) => (tx as never as { entries(): Access }).entries().reader()));
  expect(await cluster.run(reader.readPairs([indexJobKey('users')]))).toEqual([undefined]);
});

interface Access {
  reader(): { readPairs(keys: Uint8Array[]): Promise<unknown[]> };
}

test.each([2, 5, 8, 11])(
  'the rows go although the node crashes at request %i of their removal, and a namesake stays',
  async (at) => {
    await using cluster = await TestCluster.start(1, { transactionLimits: { removedPerRequest: 4 } });
    const node = cluster.nodes[0] as TestNode;
    const { users } = await droppable(cluster);
    await cluster.run(users.dropIndex('team').then(() => users.createIndex('team', { on: 'email' })));
    const stop = new AbortController();
    const through = intercepting('KvRemoveRows', (send, count) => send().finally(() => count === at && stop.abort()));
    await cluster.sleep(20_000);
    const collecting = cluster.createTransactionClient('dying', { through }).collect(10_000, stop.signal);
    await expect(cluster.run(collecting)).rejects.toMatchObject({ code: 'cancelled' });
    cluster.crash(node);
    await cluster.restart(node);
    await collect(cluster, 'collector');
    expect(await cluster.run(users.checkIndex('team'))).toMatchObject({ indexed: 21, faults: [] });
    // Beside each head, one row has a long value and one a mark.
    expect(await storedRows(cluster)).toBe(23);
  },
);

test('a store rests while rows wait for the garbage collection, and still finishes the next abandoned build', async () => {
  await using cluster = await TestCluster.start(1, { sweepsExpiredKeys: true });
  const { users } = await droppable(cluster);
  await cluster.run(users.dropIndex('team'));
  await cluster.sleep(5_000);
  using scan = vi.spyOn(TransactionStore.prototype, 'scan');
  await cluster.sleep(30_000);
  expect(scan).not.toHaveBeenCalled();
  const stop = new AbortController();
  const building = users.createIndex('email', { on: 'email', signal: stop.signal, onProgress: () => stop.abort() });
  await expect(cluster.run(building)).rejects.toMatchObject({ code: 'cancelled' });
  await cluster.sleep(15_000);
  expect([await cluster.run(users.by('email').count()), scan.mock.calls.length > 0]).toEqual([21, true]);
});

test('a purge removes the rows of a dropped index, which have the fields of erased entries', async () => {
  await using cluster = await TestCluster.start(1);
  const { users } = await droppable(cluster);
  await cluster.run(users.dropIndex('team').then(() => users.clear()));
  await cluster.sleep(20_000);
  await cluster.run(purge(cluster.transactionClientOptions('purger'), { lifetimeMs: 10_000 }), 300_000);
  expect(await storedRows(cluster)).toBe(0);
});
