// A user with permissions on the collection `shop` sends the published calls with values that the library never sends.
import { type CodedMethod, flotillapb, kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { collectionPrefix, snapshotHoldPrefix } from '@flotilla/region';
import { type Admit, ProtocolClient, TestCluster, userOf } from '@flotilla/test-harness';
import { clusterKeyOf, physicalOf, timestampOf } from '@flotilla/transaction';
import { openTransactionStore, type TransactionStore } from '@flotilla/transaction/store';
import { expect, onTestFinished, test } from 'vitest';

const { kvCheckTxnStatus, kvCommit, kvGet, kvPrewrite, rawPut, rawScan } = tinykvpb.TinyKv;
const { kvPessimisticLock, kvTxnHeartBeat, kvTxnWait, kvWriteEntry } = flotillapb.Transactions;
const { EntryOp } = kvrpcpb;
const hourMs = 3_600_000;

const keyIn = (name: string) => (key: string) => Buffer.concat([collectionPrefix(name), Buffer.from(key)]);
const [shop, bank] = [keyIn('shop'), keyIn('bank')];
const entry = (json: unknown) => Buffer.from(`\0${JSON.stringify(json)}`);
const puts = (...keys: Uint8Array[]) => keys.map((key) => kvrpcpb.Mutation.create({ key, value: entry(7) }));

async function start(accesses?: readonly ('read' | 'write')[]) {
  const cluster = await TestCluster.start(1);
  onTestFinished(() => cluster.close());
  /** A sender's calls resolve with the answer, and reject with the store's refusal. */
  const senderOf = (name: string, admit?: Admit) => {
    const client = new ProtocolClient(cluster, name, admit);
    return async <Request, Response>(method: CodedMethod<Request, Response>, fields: Partial<Request>) => {
      const outcome = await cluster.run(client.send(clusterKeyOf(shop('')), method, fields));
      if (outcome.type !== 'answered') throw outcome.cause;
      return outcome.response;
    };
  };
  const now = (): bigint => {
    const { logical, physical } = cluster.scheduler.allocateTimestamps(1);
    return timestampOf(physical, logical);
  };
  const db = cluster.createTransactionClient('root');
  await cluster.run(db.collection('bank').put('first', 1));
  await cluster.until('the leader has reported', () => cluster.scheduler.regions()[0]?.leader !== undefined);
  const admit = userOf(cluster, 'shop', accesses);
  return { admit, cluster, db, now, root: senderOf('root'), user: senderOf('user', admit) };
}

/** Locks a key as earlier versions did, without a look at the request's fields. */
async function lockUnchecked(cluster: TestCluster, fields: Partial<kvrpcpb.PrewriteRequest>): Promise<void> {
  const node = await cluster.awaitLeader();
  const { id: regionId, peers, regionEpoch } = cluster.region;
  const context = kvrpcpb.Context.create({ regionId, regionEpoch, peer: peers[0] });
  const store: TransactionStore = openTransactionStore({
    store: node.store!,
    schedulerClient: cluster.scheduler.createClient(),
    runtime: node.runtime,
    sweeps: false,
  });
  const answer = await cluster.run(store.prewrite(kvrpcpb.PrewriteRequest.create({ ...fields, context })));
  expect(answer).toMatchObject({ errors: [], regionError: undefined });
  store.close();
  // The node's own transactions forget what they have cached.
  await cluster.stop(node);
  await cluster.restart(node);
}

test('a lock may name only keys that its user may write', async () => {
  const { now, user } = await start();
  const [own, startVersion] = [shop('a'), now()];
  const denied = { code: 'permissionDenied' };
  const prewrite = { mutations: puts(own), primaryLock: own, startVersion, useAsyncCommit: true };
  await expect(user(kvPrewrite, { ...prewrite, primaryLock: bank('a') })).rejects.toMatchObject(denied);
  await expect(user(kvPrewrite, { ...prewrite, secondaries: [bank('a')] })).rejects.toMatchObject(denied);
  const lock = { keys: [own], primaryLock: bank('a'), startVersion };
  await expect(user(kvPessimisticLock, lock)).rejects.toMatchObject(denied);
  const waiter = { startVersion, primaryLock: bank('a') };
  await expect(user(kvTxnWait, { waiter, isAlive: true })).rejects.toMatchObject(denied);
  expect(await user(kvPrewrite, prewrite)).toMatchObject({ errors: [] });
});

test('a user who may only write cannot have the leader write rows, whose refusal would tell of other entries', async () => {
  const { now, user } = await start(['write']);
  const write = { key: shop('a'), value: entry(7) };
  const refused = user(kvWriteEntry, { ...write, startTs: now(), indexGeneration: 5n });
  await expect(refused).rejects.toMatchObject({ code: 'permissionDenied' });
  await expect(refused).rejects.toThrow('a write needs read and write on all of it');
  expect((await user(kvWriteEntry, { ...write, startTs: now() })).commitTs).toBeGreaterThan(0n);
});

test('a lock that names a secondary key as its primary does not undo half of a committed transaction', async () => {
  const { cluster, db, now, root } = await start();
  const [from, to, startVersion] = [bank('from'), bank('to'), now()];
  await root(kvPrewrite, { mutations: puts(from, to), primaryLock: from, startVersion, lockTtl: 1 });
  await root(kvCommit, { keys: [from], startVersion, commitVersion: now() });
  await root(kvPrewrite, { mutations: puts(shop('a')), primaryLock: to, startVersion, lockTtl: 1 });
  await cluster.sleep(100);
  expect(await cluster.run(db.collection('shop').get('a'))).toBeUndefined();
  expect(await cluster.run(db.collection('bank').getMany(['from', 'to']))).toEqual([7, 7]);
});

test("a lock under another transaction's start does not let a reader pass that transaction's locks", async () => {
  const { cluster, db, now, root, user } = await start();
  const [from, to, startVersion] = [bank('from'), bank('to'), now()];
  const alive = { startVersion, lockTtl: hourMs, minCommitTs: startVersion + 1n };
  await root(kvPrewrite, { mutations: puts(from, to), primaryLock: from, ...alive });
  await root(kvCommit, { keys: [from], startVersion, commitVersion: now() });
  await user(kvPrewrite, { mutations: puts(shop('a')), primaryLock: shop('a'), ...alive });
  const reading = db.transaction(async (tx) => [
    await tx.in(db.collection('shop')).get('a'),
    await tx.in(db.collection('bank')).get('to'),
  ]);
  expect(await cluster.run(reading)).toEqual([undefined, 7]);
});

test('a lock tells no foreign primary key, and its user still gets past it once it is abandoned', async () => {
  const { admit, cluster, now, root, user } = await start();
  const [primaryLock, own, startVersion] = [bank('secret'), shop('a'), now()];
  await root(kvPrewrite, { mutations: puts(primaryLock, own), primaryLock, startVersion, lockTtl: 2_000 });
  const told = { key: own, primaryLock: own };
  expect((await user(kvWriteEntry, { key: own, startTs: now(), value: entry(1) })).error?.locked).toMatchObject(told);
  expect((await user(kvGet, { key: own, version: now() })).error?.locked).toMatchObject(told);
  const status = await user(kvCheckTxnStatus, { primaryKey: own, lockTs: startVersion, currentTs: 2n ** 64n - 1n });
  expect(status.lockTtl).toBeGreaterThan(0);

  const items = cluster.createTransactionClient('library', { admit }).collection('shop');
  await cluster.run(items.put('a', 1));
  expect(await cluster.run(items.get('a'))).toBe(1);
  expect((await root(kvCommit, { keys: [primaryLock], startVersion, commitVersion: now() })).error).toBeDefined();
});

test.each([
  ['user', 1],
  ['user', 2_500],
  ['root', 2_500],
] as const)('a read of the %s %d ms ahead is refused, and hides no acknowledged write', async (who, aheadMs) => {
  const { cluster, db, now, ...senders } = await start(['read']);
  // The store answers within a millisecond.
  const version = now() + timestampOf(aheadMs + 2, 0);
  await expect(senders[who](kvGet, { key: shop('a'), version })).rejects.toThrow(/has not given it out yet/);
  await cluster.run(db.collection('bank').put('a', 'new'));
  expect(await cluster.run(db.collection('bank').getMany(['a']))).toEqual(['new']);
});

test("without the scheduler a user's new timestamp waits, and a known one is served", async () => {
  const { cluster, now, user } = await start();
  const known = now();
  await user(kvGet, { key: shop('a'), version: known });
  cluster.nodes[0]?.schedulerLink?.hang(false);
  expect((await user(kvGet, { key: shop('a'), version: now() })).regionError?.serverIsBusy).toBeDefined();
  expect(await user(kvGet, { key: shop('a'), version: known })).toMatchObject({ notFound: true });
  cluster.nodes[0]?.schedulerLink?.replace();
});

test('a write at a timestamp that the scheduler has not reached is refused', async () => {
  const { now, user } = await start();
  for (const startTs of [2n ** 63n - 2n, now() + timestampOf(2_000, 0)]) {
    await expect(user(kvWriteEntry, { key: shop('a'), startTs, value: entry(1) })).rejects.toThrow(/not given it out/);
  }
});

test("a lock's primary key, secondaries and time to live are bounded", async () => {
  const { now, user } = await start();
  const [own, long, startVersion] = [shop('a'), shop('p'.repeat(9_000)), now()];
  const lock = { keys: [own], primaryLock: own, startVersion };
  await expect(user(kvPessimisticLock, { ...lock, primaryLock: long })).rejects.toThrow(/^primary_lock: 9014 bytes/);
  await expect(user(kvPessimisticLock, { ...lock, lockTtl: 25 * hourMs })).rejects.toThrow(/^lock_ttl: /);
  await expect(user(kvTxnHeartBeat, { ...lock, adviseLockTtl: 25 * hourMs })).rejects.toThrow(/^advise_lock_ttl: /);
  const prewrite = { mutations: puts(own), primaryLock: own, startVersion, secondaries: [long] };
  await expect(user(kvPrewrite, prewrite)).rejects.toThrow(/^secondaries\[0\]: 9014 bytes/);
});

test.each([
  ['primary', { primaryLock: Buffer.alloc(9_000, 'p') }],
  ['secondary', { secondaries: [Buffer.alloc(9_000, 'p')], useAsyncCommit: true }],
])('a stored lock with an impossible %s key is rolled back by the garbage collection', async (_, fields) => {
  const { cluster, db, now } = await start();
  const lock = { mutations: puts(shop('a')), primaryLock: shop('a'), startVersion: now(), lockTtl: 1 };
  await lockUnchecked(cluster, { ...lock, ...fields });
  await cluster.sleep(100);
  expect(await cluster.run(db.collect(0))).toMatchObject({ skippedRegions: 0 });
  await cluster.run(db.collection('shop').put('a', 1));
});

test('a long lock does not fail the listing of collections, and a call that it fails names its whole time', async () => {
  const { cluster, db, now, user } = await start();
  await user(kvPrewrite, { mutations: puts(shop('a')), primaryLock: shop('a'), startVersion: now(), lockTtl: hourMs });
  expect(await cluster.run(db.collections())).toEqual(['bank', 'shop']);
  cluster.network.clientFaults = { drop: 0, duplicate: 0, minDelayMs: 5, maxDelayMs: 5 };
  await expect(cluster.run(db.collection('shop').count({}, { timeoutMs: 700 }))).rejects.toThrow(/waited for 700 ms/);
});

test('a small request cannot make the store copy a value or a primary key without bounds', async () => {
  const { cluster, db, now, user } = await start();
  await cluster.run(db.collection('shop', { values: 'bytes' }).put('large', new Uint8Array(3_000)));
  const [key, startVersion] = [shop('large'), now()];
  const lock = { primaryLock: key, startVersion, forUpdateTs: startVersion };
  const answer = await user(kvPessimisticLock, { ...lock, keys: Array(4_000).fill(key), returnValues: true });
  expect(answer).toMatchObject({ values: [], errors: [{ abort: expect.stringMatching(/lock fewer keys/) }] });
  const keys = Array.from({ length: 2_500 }, (_, at) => shop(`${at}`));
  const primaryLock = shop('p'.repeat(8_000));
  await expect(user(kvPessimisticLock, { ...lock, keys, primaryLock })).rejects.toThrow(/its copies in the locks/);
});

test('a repeated touch tells no number to a user who may only write', async () => {
  const { cluster, db, now, user } = await start(['write']);
  await cluster.run(db.collection('shop').put('a', 4_711));
  const touch = { key: shop('a'), op: EntryOp.TouchEntry, value: Buffer.of(0), startTs: now() };
  const { commitTs } = await user(kvWriteEntry, touch);
  expect(commitTs).toBeGreaterThan(0n);
  expect(await user(kvWriteEntry, { ...touch, isRepeated: true })).toMatchObject({ commitTs, number: 0 });
});

test("a user's holds are bounded in number, and one that claims to last for days is removed", async () => {
  const { admit, cluster, db, now, root, user } = await start(['read']);
  const value = Buffer.alloc(16);
  value.writeBigUInt64BE(BigInt(physicalOf(now()) + 48 * hourMs), 8);
  const holdOf = (number: number) => ({ key: Buffer.from(snapshotHoldPrefix + `${number}`.padStart(8)), value });
  await user(rawPut, holdOf(0));
  for (let number = 1; number < 1_024; number += 1) admit(rawPut.path, rawPut.request.create(holdOf(number)));
  await expect(user(rawPut, holdOf(1_024))).rejects.toThrow(/up to 1024 snapshots/);
  await user(rawPut, holdOf(0));
  await cluster.run(db.collect(0));
  const { kvs } = await root(rawScan, {
    startKey: Buffer.from(snapshotHoldPrefix),
    endKey: Buffer.from('i'),
    limit: 9,
  });
  expect(kvs).toEqual([]);
});
