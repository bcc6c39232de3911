// What has to hold when leaders fetch timestamps and check preconditions, also where they cannot.
import { inspect } from 'node:util';
import type { AttemptOutcome } from '@flotilla/client';
import { flotillapb, kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { collectionPrefix, indexRowsPrefix, prefixEnd } from '@flotilla/region';
import { ProtocolClient, TestCluster, userOf, userWith } from '@flotilla/test-harness';
import { clusterKeyOf, createTransactionClient, type TransactionClient } from '@flotilla/transaction';
import { leaderTimestamp } from '@flotilla/transaction/store';
import { describe, expect, test } from 'vitest';
import { intercepting, lostAnswer } from '../faulty-channels.ts';

const { kvGet, kvPrewrite, kvScan } = tinykvpb.TinyKv;
const keyOf = (key: string) => Buffer.concat([collectionPrefix('users'), Buffer.from(key)]);
/** Lies behind the keys of all collections. */
const plainKey = Buffer.of(0xff, 0xff);

async function indexedCluster(regions: number): Promise<TestCluster> {
  const cluster = await TestCluster.start(1);
  if (regions > 1) await cluster.orders.split(clusterKeyOf(indexRowsPrefix('users')));
  const users = cluster.createTransactionClient('owner').collection('users');
  await cluster.run(users.createIndex('email', { on: 'email', unique: true }));
  await cluster.run(users.createIndex('team', { on: 'team' }));
  return cluster;
}

/** Makes every kind of call that can leave its timestamp to a leader, with preconditions that hold and that fail. */
async function useEverything(db: TransactionClient<Uint8Array>): Promise<void> {
  const users = db.collection<{ email: string; team: string }>('users');
  const counters = db.collection<number>('counters');
  for (const count of [1, 2, 3]) expect(await counters.increment('visits')).toBe(count);
  for (const key of ['ada', 'bob', 'cy']) await users.put(key, { email: key, team: 'red' });
  let runs = 0;
  await db.transaction(async (tx) => {
    runs += 1;
    tx.in(users).put('ada', { email: 'ada', team: 'blue' });
    tx.in(users).put('dan', { email: 'dan', team: 'blue' });
  });
  await users.put('bob', { email: 'robert', team: 'red' });
  await users.batch([{ type: 'put', key: 'eve', value: { email: 'bob', team: 'red' } }]);
  await expect(users.put('fay', { email: 'cy', team: 'red' })).rejects.toMatchObject({ code: 'duplicate' });
  await users.delete('cy');
  const keysOf = async (team: string) =>
    (await users.by('team').page({ prefix: [team] })).entries.map(({ key }) => key);
  expect(runs).toBeOneOf([1, 2]);
  expect([await keysOf('red'), await keysOf('blue')]).toEqual([
    ['bob', 'eve'],
    ['ada', 'dan'],
  ]);
  for (const [email, key] of [['bob', 'eve'], ['ada', 'ada'], ['cy']])
    expect((await users.by('email').getEntry(email!))?.key).toBe(key);
  for (const name of ['email', 'team']) expect((await users.checkIndex(name)).faults).toEqual([]);
}

test.each([1, 2])('failed preconditions leave whole indexes, in %i region(s)', async (regions) => {
  await using cluster = await indexedCluster(regions);
  await cluster.run(useEverything(cluster.createTransactionClient('client')));
});

describe.each([1, 2])('after puts of new entries, in %i region(s)', (regions) => {
  const value = { email: 'new', team: 'blue' };

  async function createScene() {
    const cluster = await indexedCluster(regions);
    const db = cluster.createTransactionClient('client');
    const users = db.collection('users');
    for (const key of ['ada', 'bob', 'cy']) await cluster.run(users.put(key, { email: key, team: 'red' }));
    const expectOverwritten = async () => {
      expect(await cluster.run(users.by('email').get('new'))).toEqual(value);
      for (const name of ['email', 'team']) expect((await cluster.run(users.checkIndex(name))).faults).toEqual([]);
    };
    return { cluster, db, users, expectOverwritten, [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose]() };
  }

  test.each([
    { name: 'runs twice', runs: 2 },
    { name: 'runs once if it has read the entry', runs: 1, reads: 'get' },
    { name: 'runs once if it has scanned', runs: 1, reads: 'page' },
    { name: 'runs once at its last attempt', runs: 1, options: { attempts: 1 } },
    { name: 'runs once if it may not wait', runs: 1, options: { timeoutMs: 0 } },
    { name: 'runs once if it has no time for two runs', runs: 1, options: { timeoutMs: 1_000 }, takesMs: 600 },
  ])('a closure that overwrites $name', async ({ options, reads, runs, takesMs }) => {
    await using scene = await createScene();
    const { cluster, db, users } = scene;
    const running = db.transaction(async (tx) => {
      if (reads === 'get') await tx.in(users).get('ada');
      if (reads === 'page') await tx.in(users).page({ limit: 1 });
      if (takesMs !== undefined) await cluster.clock.timers.sleep(takesMs);
      tx.in(users).put('ada', value);
      return tx.attempt;
    }, options);
    expect(await cluster.run(running)).toBe(runs);
    await scene.expectOverwritten();
  });

  test('a transaction that is ended by hand overwrites without a conflict', async () => {
    await using scene = await createScene();
    const tx = await scene.cluster.run(scene.db.begin());
    tx.in(scene.users).put('ada', value);
    await scene.cluster.run(tx.commit());
    await scene.expectOverwritten();
  });

  test.each([1, 2])('a taken unique field is a duplicate, and no conflict, with %i attempt(s)', async (attempts) => {
    await using scene = await createScene();
    const running = scene.db.transaction(async (tx) => tx.in(scene.users).put('dan', { email: 'ada' }), { attempts });
    await expect(scene.cluster.run(running)).rejects.toMatchObject({ code: 'duplicate' });
  });
});

test('a client brings its own timestamps to a leader that gets none', async () => {
  await using cluster = await indexedCluster(2);
  cluster.nodes[0]!.schedulerLink!.hang(false);
  await cluster.run(useEverything(cluster.createTransactionClient('client')));
});

test('a write with an old name lies outside a snapshot that was taken before its call', async () => {
  await using cluster = await indexedCluster(1);
  const db = cluster.createTransactionClient('client');
  for (const collection of [db.collection('notes'), db.collection('users')]) {
    await cluster.run(collection.put('first', {}));
    await cluster.sleep(100);
    const snapshot = await cluster.run(db.snapshot());
    const version = await cluster.run(collection.put('second', {}));
    const [commit, start] = [version.slice(0, 16), version.slice(16)].map((hex) => Number(BigInt(`0x${hex}`) >> 18n));
    expect(commit! - start!).toBeGreaterThanOrEqual(100);
    expect(await cluster.run(snapshot.in(collection).get('second'))).toBeUndefined();
  }
});

test.each(['put', 'batch'])('a watch has the %s that its client begins right after it', async (call) => {
  await using cluster = await indexedCluster(1);
  const options = cluster.transactionClientOptions('client');
  const scheduler = options.schedulerClient;
  const allocate = scheduler.allocateTimestamps!.bind(scheduler);
  // The scheduler is nearer to the leader than to the client.
  scheduler.allocateTimestamps = (count) => cluster.clock.timers.sleep(200).then(() => allocate(count));
  const notes = createTransactionClient(options).collection('notes');
  for (const key of ['first', 'second']) await cluster.run(notes.put(key, 0));
  const changes = notes.watch();
  await cluster.run(call === 'put' ? notes.put('next', 1) : notes.batch([{ type: 'put', key: 'next', value: 1 }]));
  expect((await cluster.run(changes.next())).value).toMatchObject({ type: 'current' });
  await cluster.run(notes.put('last', 2));
  expect((await cluster.run(changes.next())).value).toMatchObject({ key: 'next' });
  await changes.return?.();
});

test.each(['notes', 'users'])('a write to %s goes on when its name is older than the safe point', async (name) => {
  await using cluster = await indexedCluster(2);
  let refusals = 0;
  const through = intercepting(name === 'users' ? 'KvPrewrite' : 'KvWriteEntry', async (send) => {
    const outcome = await send();
    if (inspect(outcome, { depth: 5 }).includes('too old')) refusals += 1;
    return outcome;
  });
  const db = cluster.createTransactionClient('client', { through });
  const collection = db.collection(name);
  for (const key of ['first', 'second', 'third']) await cluster.run(collection.put(key, { email: key }));
  await cluster.sleep(15_000);
  await cluster.run(cluster.createTransactionClient('collector').collect(10_000));
  await cluster.run(collection.put('late', { email: 'late' }));
  expect(refusals).toBeGreaterThan(0);
  expect(await cluster.run(collection.get('late'))).toEqual({ email: 'late' });
});

test.each([
  ['put', 'committed'],
  ['batch', 'committed'],
  ['batch', 'refused'],
])('the late first copy of an indexed %s has no effect after the second was %s', async (call, fate) => {
  await using cluster = await indexedCluster(1);
  let isArmed = false;
  let sendLate: (() => Promise<AttemptOutcome<unknown>>) | undefined;
  const through = intercepting(call === 'put' ? 'KvWriteEntry' : 'KvPrewrite', async (send) => {
    if (!isArmed || sendLate !== undefined) return send();
    sendLate = send;
    return lostAnswer;
  });
  const users = cluster.createTransactionClient('client', { through }).collection('users');
  const others = cluster.createTransactionClient('other').collection('users');
  await cluster.run(users.put('first', {}));
  if (fate === 'refused') await cluster.run(others.put('ada', {}));
  isArmed = true;
  const value = { email: 'ada' };
  await cluster.run(call === 'put' ? users.put('ada', value) : users.batch([{ type: 'put', key: 'ada', value }]));
  await cluster.run(others.delete('ada'));
  expect((await cluster.run(sendLate!())).type).toBe('answered');
  expect(await cluster.run(others.get('ada'))).toBeUndefined();
});

test('a deposed leader serves the snapshots for which it was confirmed, and no later one', async () => {
  await using cluster = await TestCluster.start(3);
  const users = cluster.createTransactionClient('client').collection('users');
  await cluster.run(users.put('ada', 1));
  const old = await cluster.awaitLeader();
  const { id: regionId, regionEpoch } = cluster.region;
  const context = kvrpcpb.Context.create({ regionId, regionEpoch, peer: cluster.orders.peerOn(regionId, old) });
  const key = keyOf('ada');
  const ask = <Answer>(path: string, request: object) =>
    old.calls!.call(path, { ...request, context }) as Promise<Answer>;
  const begin = kvrpcpb.ScanRequest.create({ startKey: key, endKey: prefixEnd(key), version: leaderTimestamp });
  const timestamp = async () => (await ask<kvrpcpb.ScanResponse>(kvScan.path, begin)).version!;
  const get = (version: bigint) => ask<kvrpcpb.GetResponse>(kvGet.path, kvrpcpb.GetRequest.create({ key, version }));
  const early = await cluster.run(timestamp());
  await cluster.run(get(early));
  cluster.network.partition([cluster.nodes.filter((node) => node !== old).map(({ storeId }) => storeId)]);
  expect((await cluster.run(get(early))).regionError).toBeUndefined();
  expect((await cluster.run(timestamp().then(get))).regionError).toBeDefined();
});

test("an update does not begin from a result that is older than the update's call", async () => {
  await using cluster = await TestCluster.start(1);
  const seen: unknown[] = [];
  const note = (value: number | undefined) => seen.push(value) + 10;
  let late: Promise<unknown> | undefined;
  const others = cluster.createTransactionClient('other').collection<number>('counters');
  const through = intercepting('KvWriteEntry', async (send, count) => {
    const outcome = await send();
    if (count > 1) return outcome;
    await others.put('hits', 7);
    late = counters.update('hits', note);
    return outcome;
  });
  const counters = cluster.createTransactionClient('client', { through }).collection<number>('counters');
  await cluster.run(counters.update('hits', note));
  await cluster.run(late!);
  expect(seen).toEqual([undefined, 7]);
});

test('neither a precondition nor a row tells a user of another collection', async () => {
  await using cluster = await indexedCluster(1);
  await cluster.run(cluster.createTransactionClient('owner').collection('users').put('ada', { email: 'a' }));
  const guest = new ProtocolClient(cluster, 'guest', userOf(cluster, 'guests'));
  const key = Buffer.concat([indexRowsPrefix('guests'), Buffer.from('row')]);
  const { version } = answerOf(
    await cluster.run(
      guest.send(clusterKeyOf(key), kvScan, { startKey: key, endKey: prefixEnd(key), version: leaderTimestamp }),
    ),
  );
  const write = (mutation: Partial<kvrpcpb.Mutation>) => {
    const fields = {
      mutations: [kvrpcpb.Mutation.create(mutation)],
      primaryLock: key,
      startVersion: version!,
      tryOnePc: true,
    };
    return cluster.run(guest.send(clusterKeyOf(key), kvPrewrite, fields));
  };
  expect((await write({ key: keyOf('ada'), presumed: kvrpcpb.PresumedState.create() })).type).toBe('refused');
  expect(answerOf(await write({ key, value: Buffer.concat([Buffer.of(0), keyOf('ada')]) })).errors).toEqual([]);
  const found = answerOf(
    await cluster.run(guest.send(clusterKeyOf(key), kvGet, { key, version: 2n ** 64n - 1n, withEntry: true })),
  );
  expect(found).toMatchObject({ notFound: false, followed: undefined });
});

test('a scan with an open end follows no rows, since a user of plain keys may make it', async () => {
  await using cluster = await indexedCluster(1);
  const owner = cluster.createTransactionClient('owner');
  await cluster.run(owner.collection('users').put('ada', { email: 'a' }));
  await cluster.run(owner.transaction(async (tx) => tx.put(plainKey, Buffer.from('\0ada'))));
  const grant = { type: 'keys', area: 'transactions', access: 'read', start: Buffer.of(), end: undefined } as const;
  const guest = new ProtocolClient(cluster, 'guest', userWith(cluster, 'guest', [grant]));
  const startKey = indexRowsPrefix('users');
  const fields = { startKey, limit: 10, version: 2n ** 64n - 1n, withEntries: true, withCatalog: true };
  const atLeader = answerOf(await cluster.run(guest.send(clusterKeyOf(startKey), kvScan, fields)));
  const { id: regionId, peers, regionEpoch } = cluster.region;
  const context = kvrpcpb.Context.create({ regionId, regionEpoch, peer: peers[0] });
  const scan = kvrpcpb.ScanRequest.create({ ...fields, context });
  const read = { maxStaleMs: 1_000, scan };
  const { kvReadNearby } = flotillapb.Transactions;
  const nearby = answerOf(await cluster.run(guest.send(clusterKeyOf(startKey), kvReadNearby, read)));
  for (const answer of [atLeader, nearby.scan]) {
    expect(answer?.pairs).toHaveLength(1);
    expect.soft(answer?.followed?.pairs.map(({ value }) => String(Buffer.from(value)))).toBeUndefined();
  }
});

test.each([1, 2])(
  'a commit that is tried again after a lockTimeout finds the duplicate, in %i region(s)',
  async (regions) => {
    await using cluster = await indexedCluster(regions);
    const db = cluster.createTransactionClient('client');
    const users = db.collection('users');
    await cluster.run(users.put('ada', { email: 'a' }));
    // This transaction keeps the owner of the address locked, because its prewrite of a region of plain keys is late.
    await cluster.orders.split(clusterKeyOf(plainKey));
    const through = intercepting('KvPrewrite', async (send, _count, request) => {
      const { mutations } = request as kvrpcpb.PrewriteRequest;
      if (mutations.every(({ key }) => plainKey.equals(key))) await cluster.clock.timers.sleep(1_000);
      return send();
    });
    const other = cluster.createTransactionClient('other', { through });
    await cluster.run(other.collection('users').put('ada', { email: 'a', visits: 1 }));
    const slow = other.transaction(async (tx) => {
      await tx.in(users).get('ada');
      tx.in(users).put('ada', { email: 'a', visits: 2 });
      tx.put(plainKey, '');
    });
    await cluster.sleep(200);
    const tx = await cluster.run(db.begin({ timeoutMs: 300 }));
    tx.in(users).put('bob', { email: 'a' });
    await expect(cluster.run(tx.commit())).rejects.toMatchObject({ code: 'lockTimeout' });
    await cluster.run(slow);
    await expect(cluster.run(tx.commit())).rejects.toMatchObject({ code: 'duplicate' });
    await cluster.run(users.put('bob', { email: 'b' }, { timeoutMs: 1_000 }));
    expect((await cluster.run(users.checkIndex('email'))).faults).toEqual([]);
  },
);

test('after a lost answer and a failed precondition, a put finds out its outcome for as long as it has time', async () => {
  await using cluster = await indexedCluster(2);
  let awayUntilMs: number | undefined;
  let losesNext = false;
  const losing = intercepting('KvPrewrite', async (send) => {
    const outcome = await send();
    if (!losesNext) return outcome;
    losesNext = false;
    return lostAnswer;
  });
  const away = intercepting('KvCheckTxnStatus', async (send) => {
    awayUntilMs ??= cluster.world.nowMs + 12_000;
    return cluster.world.nowMs < awayUntilMs ? { type: 'notSent', cause: new Error('the store is away') } : send();
  });
  const client = cluster.createTransactionClient('client', { through: (inner) => away(losing(inner)) });
  const users = client.collection('users');
  for (const name of ['ada', 'bob', 'cyd']) await cluster.run(users.put(name, { email: name }));
  losesNext = true;
  await cluster.run(users.put('ada', { email: 'new' }, { timeoutMs: 30_000 }), 60_000);
  expect(awayUntilMs).toBeDefined();
  expect(await cluster.run(users.get('ada'))).toEqual({ email: 'new' });
});

test("the timeout of an indexed write names the call's whole time, also if the write has become a transaction on its way", async () => {
  await using cluster = await indexedCluster(2);
  const slow = intercepting('KvWriteEntry', (send) => cluster.clock.timers.sleep(700).then(send));
  const away = intercepting('KvPrewrite', async () => ({ type: 'notSent', cause: new Error('the store is away') }));
  const users = cluster
    .createTransactionClient('client', { through: (inner) => away(slow(inner)) })
    .collection('users');
  await expect(cluster.run(users.put('ada', { email: 'a' }, { timeoutMs: 2_000 }))).rejects.toThrow('within 2000 ms');
});

function answerOf<Response>(outcome: AttemptOutcome<Response>): Response {
  if (outcome.type !== 'answered') throw outcome.cause;
  return outcome.response;
}
