import type { StoreChannels } from '@flotilla/client';
import { flotillapb, kvrpcpb, raft_cmdpb } from '@flotilla/protocol';
import { collectionPrefix, indexRowsPrefix, prefixEnd } from '@flotilla/region';
import {
  ProtocolClient,
  TestCluster,
  type TestClusterOptions,
  type TestNode,
  type TransactionClientPlan,
  userOf,
} from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { expect, onTestFinished, test } from 'vitest';

const { kvReadNearby, kvWatermark } = flotillapb.Transactions;
const recent = { maxStaleMs: 5_000 };

const keyOf = (collection: string, key: string) => Buffer.concat([collectionPrefix(collection), Buffer.from(key)]);

interface Detours {
  /** The time that the way to a store adds. */
  readonly delayMs?: (storeId: number) => number;
}

async function start(options: TestClusterOptions = {}) {
  const intervals = { logGcIntervalMs: 5_000, splitCheckIntervalMs: 5_000, regionHeartbeatIntervalMs: 1_000 };
  const cluster = await TestCluster.start(3, {
    ...options,
    config: { tickIntervalMs: 100, ...intervals, ...options.config },
  });
  onTestFinished(() => cluster.close());
  /** A client that notes who has answered its nearby reads, and its other requests. */
  const connect = (name: string, { delayMs }: Detours = {}, plan: TransactionClientPlan = {}) => {
    const answers: { readonly storeId: number; readonly hasWaited: boolean }[] = [];
    const others: string[] = [];
    const through = (inner: StoreChannels): StoreChannels => ({
      async attempt(storeId, method, request, signal, timeoutMs) {
        const isNearby = method.path === kvReadNearby.path;
        if (!isNearby) others.push(method.path);
        if (delayMs !== undefined) await cluster.clock.timers.sleep(delayMs(storeId));
        const ended = await inner.attempt(storeId, method, request, signal, timeoutMs);
        const response =
          ended.type === 'answered' && isNearby ? (ended.response as kvrpcpb.NearbyReadResponse) : undefined;
        if (response?.get ?? response?.scan ?? response?.count)
          answers.push({ storeId, hasWaited: response.hasWaited });
        return ended;
      },
      stream: (storeId, method, request) => inner.stream(storeId, method, request),
      doubt: () => {},
      close: () => inner.close(),
    });
    const db = cluster.createTransactionClient(name, { ...plan, through });
    const notes = db.collection<number>('notes');
    const get = (key = 'a', readOptions = recent) => cluster.run(notes.get(key, readOptions));
    /** Reads until all replicas are measured and have watermarks. */
    const warmUp = async (readOptions = recent): Promise<void> => {
      for (let reads = 0; reads < 20; reads += 1) {
        await get('a', readOptions);
        await cluster.sleep(30);
      }
      answers.length = 0;
      others.length = 0;
    };
    return { db, notes, get, warmUp, answers, others };
  };
  const writer = connect('writer');
  await cluster.run(writer.notes.batch(['a', 'b', 'z'].map((key) => ({ type: 'put', key, value: 1 }))));
  const leader = await cluster.awaitLeader();
  const follower = cluster.nodes.find((node) => node !== leader) as TestNode;
  const nearTo = (node: TestNode): Detours => ({ delayMs: (storeId) => (storeId === node.storeId ? 0 : 20) });
  return { cluster, connect, writer, leader, follower, nearTo };
}

test('a transaction checks its outer reads of another region, and takes none of them from a replica', async () => {
  const { cluster, connect, follower, nearTo, writer } = await start();
  await cluster.orders.split(clusterKeyOf(keyOf('notes', 'm')));
  const { answers, db, notes, warmUp } = connect('near', nearTo(follower));
  await warmUp();
  for (const read of [
    () => notes.get('a', recent),
    async () => (await notes.aggregate({ end: 'b', sum: '' }, recent)).sum,
  ]) {
    const copy = db.transaction(async (tx) => {
      const value = (await read()) as number;
      if (tx.attempt === 1) await tx.outside(() => writer.notes.increment('a'));
      tx.in(notes).put('z', value);
      return tx.attempt;
    });
    expect(await cluster.run(copy)).toBe(2);
    const [a, z] = await cluster.run(notes.getMany(['a', 'z']));
    expect([z, answers]).toEqual([a, []]);
  }
});

test('equally near replicas share the reads of a hot key, and a nearer one gets them all', async () => {
  const { cluster, connect, follower, nearTo } = await start();
  const link = { drop: 0, duplicate: 0, minDelayMs: 1, maxDelayMs: 1 };
  cluster.network.clientFaults = link;
  const sharesOf = async (reader: ReturnType<typeof connect>): Promise<number[]> => {
    await reader.warmUp();
    for (let reads = 0; reads < 30; reads += 1) expect(await reader.get()).toBe(1);
    expect(reader.others).toEqual([]);
    return cluster.nodes.map((node) => reader.answers.filter(({ storeId }) => storeId === node.storeId).length);
  };
  expect(await sharesOf(connect('anywhere'))).toEqual([10, 10, 10]);
  expect(await sharesOf(connect('near', nearTo(follower)))).toEqual(
    cluster.nodes.map((node) => (node === follower ? 30 : 0)),
  );
});

test('a client finds a replica that was added after it had learnt the region', async () => {
  const { cluster, connect, follower, nearTo } = await start();
  await cluster.orders.removePeer(cluster.region.id, follower);
  const reader = connect('reader', nearTo(follower));
  expect(await cluster.run(reader.notes.get('a'))).toBe(1);
  await cluster.addPeer(follower);
  await reader.warmUp();
  expect(await reader.get()).toBe(1);
  expect(reader.answers).toEqual([{ storeId: follower.storeId, hasWaited: false }]);
});

test('reads go on while a silent leader is replaced, although they all went to that leader', async () => {
  const { cluster, connect, leader, nearTo } = await start();
  const reader = connect('reader', nearTo(leader));
  await reader.warmUp();
  cluster.pause(leader);
  const endMs = cluster.world.nowMs + 7_000;
  while (cluster.world.nowMs < endMs) {
    const beganMs = cluster.world.nowMs;
    expect(await reader.get()).toBe(1);
    expect(cluster.world.nowMs - beganMs).toBeLessThan(200);
    await cluster.sleep(200);
  }
  expect(reader.others).toEqual([]);
});

test.each([70, 400, 1_500, 2_000])(
  'reads of several regions go on without a majority, if one comes every %i ms',
  async (pauseMs) => {
    const { cluster, connect, follower, writer } = await start();
    const users = writer.db.collection<{ email: string }>('users');
    await cluster.run(users.createIndex('email', { on: 'email', unique: true }));
    await cluster.run(users.put('ann', { email: 'a' }));
    await cluster.orders.split(clusterKeyOf(keyOf('notes', 'm')));
    await cluster.orders.split(clusterKeyOf(indexRowsPrefix('users')));
    const { db, get, notes } = connect('reader');
    const bound = { maxStaleMs: 60_000 };
    const byEmail = db.collection<{ email: string }>('users').by('email');
    const readFor = async (ms: number): Promise<void> => {
      for (const endMs = cluster.world.nowMs + ms; cluster.world.nowMs < endMs; await cluster.sleep(pauseMs)) {
        expect(await get('y', bound)).toBeUndefined();
        expect(await cluster.run(notes.count({}, bound))).toBe(3);
        expect(await cluster.run(byEmail.get('a', bound))).toEqual({ email: 'a' });
      }
    };
    await readFor(7_000);
    for (const node of cluster.nodes) if (node !== follower) cluster.pause(node);
    await readFor(12_000);
  },
);

test('a replica that is cut off answers until its snapshot is too old, and then another does', async () => {
  const { cluster, connect, follower, nearTo, writer } = await start();
  const bound = { maxStaleMs: 2_000 };
  const reader = connect('reader', nearTo(follower));
  await reader.warmUp(bound);
  cluster.network.partition([cluster.nodes.filter((node) => node !== follower).map(({ storeId }) => storeId)]);
  await cluster.run(writer.notes.put('a', 2));
  expect(await reader.get('a', bound)).toBe(1);
  await cluster.sleep(2_000);
  expect(await reader.get('a', bound)).toBe(2);
  expect(reader.answers.map(({ storeId }) => storeId === follower.storeId)).toEqual([true, false]);
});

test('a read stays with replicas that are all late for a while, since the leader has no majority', async () => {
  const { cluster, connect } = await start();
  const bound = { maxStaleMs: 60_000 };
  let lateUntilMs = 0;
  const reader = connect('reader', { delayMs: () => (cluster.world.nowMs < lateUntilMs ? 3_000 : 0) });
  await reader.warmUp(bound);
  cluster.network.partition(cluster.nodes.map(({ storeId }) => [storeId]));
  lateUntilMs = cluster.world.nowMs + 4_000;
  expect(await reader.get('a', bound)).toBe(1);
  expect(reader.others).toEqual([]);
});

test('a client reads its own writes, and its writes of other keys make no read wait', async () => {
  const { cluster, connect } = await start();
  const { answers, db, get, notes, warmUp } = connect('reader');
  const users = db.collection<{ email: string }>('users');
  await cluster.run(users.createIndex('email', { on: 'email', unique: true }));
  await warmUp();
  for (let round = 2; round < 6; round += 1) {
    await cluster.run(notes.put('b', round));
    await cluster.run(notes.update('z', () => round));
    await cluster.run(db.transaction(async (tx) => tx.in(db.collection('log')).put(`${round}`, round)));
    await cluster.run(users.put(`${round % 2}`, { email: `${round}` }));
    expect(await get('a')).toBe(1);
  }
  expect(answers.map(({ hasWaited }) => hasWaited)).toEqual([false, false, false, false]);
  expect(await cluster.run(users.by('email').get('5', recent))).toEqual({ email: '5' });
  expect(await get('b')).toBe(5);
  await cluster.run(notes.delete('b'));
  expect(await cluster.run(notes.count({}, recent))).toBe(2);
});

test('a client does not go back behind a value, an absence or a change that it has seen', async () => {
  const { cluster, connect, writer } = await start();
  const { get, notes, warmUp } = connect('reader');
  await warmUp();
  await cluster.run(writer.notes.put('a', 2).then(() => writer.notes.put('b', 2)));
  expect(await cluster.run(notes.get('b'))).toBe(2);
  expect(await get('a')).toBe(2);
  await cluster.run(writer.notes.delete('b'));
  expect(await cluster.run(notes.has('b'))).toBe(false);
  expect(await get('b')).toBeUndefined();
  await cluster.run(writer.notes.delete('z').then(() => notes.delete('z')));
  expect(await get('z')).toBeUndefined();
  const changes = notes.watch({ key: 'a' });
  await cluster.run(changes.next());
  await cluster.run(writer.notes.put('a', 3));
  expect((await cluster.run(changes.next())).value).toMatchObject({ value: 3 });
  expect(await get('a')).toBe(3);
  await changes.return?.();
});

test.each(['no index', 'an index in its region', 'an index in another region'])(
  'a write whose outcome shows the stored state is a read, in a collection with %s',
  async (layout) => {
    const { cluster, connect, writer } = await start();
    const theirs = writer.db.collection<unknown>('seats');
    if (layout !== 'no index') await cluster.run(theirs.createIndex('name', { on: 'name', unique: true }));
    if (layout === 'an index in another region') await cluster.orders.split(clusterKeyOf(indexRowsPrefix('seats')));
    const { db, get, warmUp } = connect('reader');
    const seats = db.collection<unknown>('seats');
    await cluster.run(seats.put('first', 0).then(() => seats.put('second', 0)));
    const put = (key: string) => theirs.put(key, { name: key });
    const remove = (key: string) => put(key).then(() => theirs.delete(key).then(() => ''));
    const fails = (call: Promise<unknown>, code: string) => expect(call).rejects.toMatchObject({ code });
    /** The other client's write, and the call that learns of it. */
    const cases: Record<
      string,
      [(key: string) => Promise<string>, (key: string, version: string) => Promise<unknown>]
    > = {
      'put if absent': [remove, (key) => seats.put(key, 1, { ifVersion: null })],
      'put if unchanged': [put, (key, ifVersion) => seats.put(key, 1, { ifVersion })],
      'delete if absent': [remove, (key) => seats.delete(key, { ifVersion: null })],
      'delete if unchanged': [put, (key, ifVersion) => seats.delete(key, { ifVersion })],
      'failed condition': [put, (key) => fails(seats.put(key, 1, { ifVersion: null }), 'conflict')],
      'batch if absent': [remove, (key) => seats.batch([{ type: 'put', key, value: 1, ifVersion: null }])],
      touch: [put, (key) => seats.touch(key, 60_000)],
      increment: [remove, (key) => seats.increment(key)],
      update: [put, (key) => seats.update(key, () => ({}))],
      clear: [put, (key) => seats.clear({ prefix: key })],
      previous: [
        put,
        async (key) => {
          const changes = seats.watch({ key }, { previous: true });
          await changes.next();
          await seats.put(key, 1);
          expect((await changes.next()).value).toMatchObject({ previous: { name: key } });
          await changes.return?.();
        },
      ],
    };
    if (layout !== 'no index') cases['duplicate'] = [put, (name) => fails(seats.put('other', { name }), 'duplicate')];
    const missed: string[] = [];
    for (const [round, [name, [write, learn]]] of Object.entries(cases).entries()) {
      await warmUp();
      await cluster.run(writer.notes.put('a', 10 + round));
      const version = await cluster.run(write(name));
      expect(await get('a'), `before ${name}`).toBeLessThan(10 + round);
      await cluster.run(learn(name, version));
      if ((await get('a')) !== 10 + round) missed.push(name);
    }
    expect(missed).toEqual([]);
  },
);

test("a follower waits for no heartbeat to apply a watermark's entry, also where a lease confirms the watermark", async () => {
  const { cluster, follower, writer } = await start({ config: { leaseReads: true } });
  const asker = new ProtocolClient(cluster, 'asker');
  const header = raft_cmdpb.RaftRequestHeader.create({
    regionId: cluster.region.id,
    regionEpoch: cluster.region.regionEpoch,
  });
  for (let value = 2; value < 7; value += 1) {
    await cluster.run(writer.notes.put('a', value));
    await cluster.sleep(5);
    const outcome = await cluster.run(asker.send(clusterKeyOf(keyOf('notes', 'a')), kvWatermark, {}));
    const logIndex = outcome.type === 'answered' ? outcome.response.logIndex : outcome;
    await cluster.sleep(5);
    expect(follower.store?.replicaView?.(header)).toMatchObject({ view: { appliedIndex: logIndex } });
  }
});

test('a snapshot shows one moment of all regions, and nothing that is written after it was taken', async () => {
  const { cluster, connect, writer } = await start();
  await cluster.orders.split(clusterKeyOf(keyOf('notes', 'm')));
  const { db, notes } = connect('reader');
  const view = (await cluster.run(db.snapshot(recent))).in(notes);
  await cluster.run(writer.notes.batch(['a', 'z'].map((key) => ({ type: 'put', key, value: 2 }))));
  expect(await cluster.run(view.get('a'))).toBe(1);
  await cluster.sleep(1_000);
  expect(await cluster.run(view.getMany(['a', 'z']))).toEqual([1, 1]);
});

test('a first read wakes a sleeping region, which sleeps again when the reads have ended', async () => {
  const { cluster, connect } = await start({ config: { hibernateAfterMs: 1_000 } });
  const isAsleep = () => cluster.nodes.every((node) => node.store?.metrics().hibernatingPeers === 1);
  await cluster.poll('the region sleeps', isAsleep, 20_000, 200);
  const reader = connect('reader');
  expect(await reader.get('a', { maxStaleMs: 400 })).toBe(1);
  expect(reader.answers).toMatchObject([{ hasWaited: true }]);
  expect(isAsleep()).toBe(false);
  await cluster.poll('the region sleeps again', isAsleep, 20_000, 200);
});

test('a read gets a newer snapshot when the old one is collected, and no entry that has expired since', async () => {
  const { cluster, connect, follower, nearTo, writer } = await start();
  await cluster.run(writer.notes.put('short', 1, { ttlMs: 1_500 }));
  const reader = connect('reader', nearTo(follower));
  await reader.warmUp();
  expect(await reader.get('short')).toBe(1);
  await cluster.run(writer.notes.put('a', 2));
  await cluster.sleep(5);
  await cluster.run(writer.db.collect(0));
  await cluster.sleep(50);
  expect(await cluster.run(reader.notes.getMany(['a', 'b'], recent))).toEqual([2, 1]);
  await cluster.sleep(800);
  expect(await reader.get('short')).toBeUndefined();
  expect(await cluster.run(reader.notes.count({}, recent))).toBe(3);
});

test('a user reads nearby only what the user may read, and can neither delete nor ask for a watermark', async () => {
  const { cluster, connect } = await start();
  const admit = userOf(cluster, 'notes');
  const { answers, db, get } = connect('user', {}, { admit });
  expect(await get()).toBe(1);
  expect(answers).toHaveLength(1);
  const secrets = db.collection('secrets');
  for (const read of [() => secrets.get('a', recent), () => secrets.scan(recent).next(), () => secrets.count(recent)]) {
    await expect(cluster.run(read())).rejects.toThrow(/may not read .* the collection "secrets"/);
  }
  expect(answers).toHaveLength(1);
  const user = new ProtocolClient(cluster, 'protocol user', admit);
  const startKey = collectionPrefix('notes');
  const routed = clusterKeyOf(startKey);
  const context = kvrpcpb.Context.create({
    regionId: 1,
    regionEpoch: { confVer: 1, version: 1 },
    peer: cluster.region.peers[0],
  });
  const count = kvrpcpb.VisitEntriesRequest.create({ context, startKey, endKey: prefixEnd(startKey), deletes: true });
  expect(await cluster.run(user.send(routed, kvReadNearby, { count }))).toMatchObject({
    type: 'refused',
    isInvalid: true,
  });
  expect(await cluster.run(user.send(routed, kvWatermark, {}))).toMatchObject({ type: 'refused', isInvalid: false });
});

test('a bad value, and the option where it cannot apply, are refused by name', async () => {
  const { cluster, writer } = await start();
  const { db, notes } = writer;
  const view = (await cluster.run(db.snapshot())).in(notes);
  const calls = [
    ...[-1, Number.NaN, '5', null].flatMap((maxStaleMs) => [
      () => notes.get('a', { maxStaleMs } as never),
      () => notes.scan({ maxStaleMs } as never).next(),
      () => db.snapshot({ maxStaleMs } as never),
    ]),
    () => notes.put('a', 1, recent as never),
    () => notes.clear(recent as never),
    () => notes.watch({}, recent as never).next(),
    () => db.snapshot({ ...recent, agoMs: 1_000 }),
    () => Reflect.apply(view.get, view, ['a', recent]),
    () => Reflect.apply(view.count, view, [{}, recent]),
    () => view.scan(recent as never).next(),
  ];
  for (const call of calls) {
    const refusal = { code: 'invalidArgument', message: expect.stringContaining('maxStaleMs') };
    await expect(cluster.run<unknown>(call()), String(call)).rejects.toMatchObject(refusal);
  }
  expect(await writer.get('a', { maxStaleMs: Number.POSITIVE_INFINITY })).toBe(1);
});
