import { dataKey, dataRange, MemoryEngine, type StoredFamily, userKey } from '@flotilla/engine';
import { errorpb, kvrpcpb } from '@flotilla/protocol';
import { createSeededRandom, SimulatedWorld } from '@flotilla/runtime';
import { clusterKeyOf, userKeyOf } from '@flotilla/txn-format';
import { expect, test } from 'vitest';
import {
  createEngineRegionStorage,
  type RecordSnapshot,
  type RegionStorage,
  type TransactionLimits,
  TransactionStore,
} from '../src/index.ts';
import { rewriteInFormerLayout } from './former-layout.ts';

const { Del, Lock, Put } = kvrpcpb.Op;
const keyOf = (at: number) => Buffer.from(`key/${10_000 + at}`);
const numbers = (count: number, from = 0) => Array.from({ length: count }, (_, at) => from + at);
const nothing = { heads: 0, versions: 0, puts: 0, deletes: 0 };

/** A new leader over an engine. It counts the records of keys that it reads and writes. `faults.next` decides on each write. */
function createLeader(engine: MemoryEngine, limits: Partial<TransactionLimits> = {}) {
  const inner = createEngineRegionStorage(engine);
  const world = new SimulatedWorld(1);
  const cost = { ...nothing };
  const faults = { next: (): 'busy' | 'lost' | 'unconfirmed' | undefined => undefined };
  const count = (family: StoredFamily, key: Uint8Array, value: Uint8Array | undefined) => {
    if (value !== undefined && userKeyOf(key) !== undefined) cost[family === 'write' ? 'heads' : 'versions'] += 1;
    return value;
  };
  const counting = (snapshot: RecordSnapshot): RecordSnapshot => ({
    ...snapshot,
    getSync: (family, key) => count(family, key, snapshot.getSync(family, key)),
    async scan(family, range) {
      const page = await snapshot.scan(family, range);
      for (const { key, value } of page) count(family, key, value);
      return page;
    },
  });
  const storage: RegionStorage = {
    ...inner,
    view(context) {
      const seen = inner.view(context);
      if (seen.type === 'refused') return seen;
      const get = (family: StoredFamily, key: Uint8Array) => count(family, key, seen.value.get(family, key));
      return {
        ...seen,
        value: { ...seen.value, get, getMany: async (family, keys) => keys.map((key) => get(family, key)) },
      };
    },
    async snapshot(context) {
      const opened = await inner.snapshot(context);
      return opened.type === 'refused' ? opened : { ...opened, value: counting(opened.value) };
    },
    async write(context, term, changes) {
      const fault = faults.next();
      if (fault === 'busy')
        return { error: errorpb.Error.create({ serverIsBusy: errorpb.ServerIsBusy.create({ reason: 'overload' }) }) };
      if (fault !== 'lost') await inner.write(context, term, changes);
      if (fault !== undefined) return { error: errorpb.Error.create({ message: fault }), settled: Promise.resolve() };
      for (const { key, value } of changes) if (userKeyOf(key)) cost[value === undefined ? 'deletes' : 'puts'] += 1;
      return { error: undefined };
    },
  };
  const store = new TransactionStore({ storage, runtime: world.createRuntime('store'), limits });
  const costOf = async (work: () => Promise<unknown>) => {
    Object.assign(cost, nothing);
    await work();
    return { ...cost };
  };
  return {
    faults,
    store,
    write(startVersion: bigint, op: kvrpcpb.Op, keys: number[], value = String(startVersion)) {
      const mutations = keys.map((at) => kvrpcpb.Mutation.create({ op, key: keyOf(at), value: Buffer.from(value) }));
      const request = { mutations, primaryLock: keyOf(0), startVersion, tryOnePc: true };
      return store.prewrite(kvrpcpb.PrewriteRequest.create(request));
    },
    rollBack: (startVersion: bigint, at: number) =>
      store.batchRollback(kvrpcpb.BatchRollbackRequest.create({ startVersion, keys: [keyOf(at)] })),
    async scan(version: bigint) {
      const { pairs } = await store.scan(kvrpcpb.ScanRequest.create({ version, limit: 5_000 }));
      return pairs.map(({ key, value }) => `${Buffer.from(key)}=${Buffer.from(value)}`);
    },
    collect: (safePoint: bigint, spreadMs = 0) =>
      costOf(() => store.gc(kvrpcpb.GcRequest.create({ safePoint, spreadMs }))),
    wait: (ms: number) => costOf(() => world.advance(ms)),
  };
}

/** The records of keys in the families `write`, `history` and `default`. */
function recordsOf(engine: MemoryEngine): Promise<number[]> {
  const count = async (family: StoredFamily) => {
    const pairs = await engine.scan(dataRange(family, Buffer.of(), Buffer.of()));
    return pairs.filter(({ key }) => userKeyOf(userKey(family, key)) !== undefined).length;
  };
  return Promise.all((['write', 'history', 'default'] as const).map(count));
}

/** 500 keys, of which 100 were replaced at 21, 31 and 41. */
async function aged(limits: Partial<TransactionLimits> = {}) {
  const engine = new MemoryEngine();
  const leader = createLeader(engine, limits);
  await leader.collect(1n);
  await leader.write(10n, Put, numbers(500));
  for (const start of [20n, 30n, 40n]) await leader.write(start, Put, numbers(100));
  return { ...leader, engine };
}

test('a replaced version costs one deletion and no read, and a deleted key the read of its head', async () => {
  const { collect, engine, write } = await aged();
  await write(50n, Del, numbers(10));
  expect(await collect(15n)).toEqual(nothing);
  expect(await collect(25n)).toEqual({ ...nothing, deletes: 100 });
  expect(await collect(45n)).toEqual({ ...nothing, deletes: 200 });
  expect(await collect(55n)).toEqual({ ...nothing, heads: 10, deletes: 20 });
  expect(await recordsOf(engine)).toEqual([490, 0, 0]);
});

test('a rollback costs no read of later versions, and no rewrite', async () => {
  const { collect, rollBack } = await aged();
  await rollBack(12n, 1);
  expect(await collect(15n)).toEqual({ heads: 1, versions: 2, puts: 0, deletes: 1 });
});

test('a new leader reads the history once, and no key without one', async () => {
  const { collect } = createLeader((await aged()).engine);
  expect(await collect(25n)).toEqual({ heads: 100, versions: 300, puts: 0, deletes: 100 });
  expect(await collect(35n)).toEqual({ ...nothing, deletes: 100 });
});

test('garbage that outgrows the memory is found by a pass, until it fits again', async () => {
  const { collect, write } = await aged({ garbageBytes: 2_000, garbageBlockBytes: 200 });
  const young = await collect(5n);
  expect(young.versions).toBe(300);
  expect(young.heads).toBeLessThan(20);
  expect(await collect(45n)).toMatchObject({ versions: 300, deletes: 300 });
  await write(50n, Put, [1]);
  expect(await collect(55n)).toEqual({ ...nothing, deletes: 1 });
});

test('a spread collection removes equal parts in equal times', async () => {
  const { collect, wait } = await aged({ garbageBlockBytes: 560 });
  const parts = [await collect(45n, 30_000), await wait(500)];
  for (const _ of numbers(3)) parts.push(await wait(10_000));
  expect(parts.map(({ deletes }) => deletes)).toEqual([10, 0, 100, 100, 90]);
});

test('a spread collection outlasts an overload, gives way to one that is waited for, and ends with the store', async () => {
  const { collect, engine, faults, store, wait } = await aged({ garbageBlockBytes: 560 });
  await collect(25n, 30_000);
  faults.next = () => 'busy';
  await wait(10_000);
  faults.next = () => undefined;
  expect((await wait(20_000)).deletes).toBe(90);
  await collect(35n, 30_000);
  expect((await collect(35n)).deletes).toBe(90);
  await collect(45n, 30_000);
  store.close();
  await wait(30_000);
  expect(await recordsOf(engine)).toEqual([500, 90, 0]);
});

test.each(['before', 'after'])(
  'a key of the former layout does not come back if the region counts as converted, and a pass came %s its deletion',
  async (when) => {
    const engine = new MemoryEngine();
    await createLeader(engine).collect(1n);
    const [record] = await engine.scan(dataRange('history', Buffer.of(), Buffer.of()));
    await createLeader(engine).write(10n, Put, [1]);
    await rewriteInFormerLayout(engine);
    await createLeader(engine).write(20n, Put, [1]);
    // Leaders of release 0.6 leave the record as it is.
    const batch = engine.batch();
    batch.put(record!.key, record!.value);
    await engine.write(batch, { sync: false });
    const { collect, write } = createLeader(engine);
    if (when === 'before') await collect(5n);
    await write(30n, Put, [1]);
    await write(40n, Del, [1]);
    await collect(45n);
    expect(await recordsOf(engine)).toEqual([0, 0, 0]);
  },
);

test.each([false, true])(
  'a deleted key stays deleted wherever its collection ends; upgraded: %s',
  async (isUpgraded) => {
    const left = new Set<number>();
    for (const writes of numbers(7)) {
      const engine = new MemoryEngine();
      const { write } = createLeader(engine);
      for (const start of [10n, 20n, 30n]) await write(start, Put, [1]);
      await write(40n, Del, [1]);
      if (!isUpgraded) await rewriteInFormerLayout(engine);
      const { collect, faults, scan } = createLeader(engine, { collectedRecordsPerWrite: 1 });
      let written = 0;
      faults.next = () => (written++ < writes ? undefined : 'lost');
      await collect(45n);
      expect(await scan(50n)).toEqual([]);
      left.add((await recordsOf(engine)).reduce((sum, records) => sum + records));
    }
    expect([...left]).toEqual(isUpgraded ? [4, 3, 2, 0] : [5, 4, 3, 0]);
  },
);

test('a look for locks stops among many expiry marks, and tells where to go on', async () => {
  const engine = new MemoryEngine();
  const batch = engine.batch();
  for (const at of numbers(9))
    batch.put(dataKey('lock', Buffer.concat([clusterKeyOf(keyOf(at)), Buffer.of(1)])), Buffer.alloc(8));
  await engine.write(batch, { sync: false });
  const { store } = createLeader(engine, { recordsPerStretch: 4 });
  const look = (mayStop: boolean) => store.scanLocks(kvrpcpb.ScanLocksRequest.create({ limit: 9, mayStop }));
  expect((await look(true)).resumeKey).toEqual(new Uint8Array(keyOf(4)));
  expect((await look(false)).resumeKey).toBeUndefined();
});

test('no snapshot changes and no garbage stays, whichever writes fail and whenever the leader changes', async () => {
  for (let seed = 1; seed <= 24; seed += 1) {
    const random = createSeededRandom(seed);
    const oneOf = <T>(...choices: T[]) => choices[random.integer(0, choices.length)] as T;
    const engine = new MemoryEngine();
    const limits = {
      collectedKeysPerStep: oneOf(1, 9),
      collectedRecordsPerWrite: oneOf(1, 9),
      recordsPerStretch: oneOf(1, 99),
      garbageBlockBytes: oneOf(1, 300),
      garbageBytes: oneOf(3_000, 1e6, 1e6),
      rowBytes: 2_000,
      walkedVersions: oneOf(1, 9),
    };
    let leader = createLeader(engine, limits);
    const present = new Map<number, string>();
    const snapshots: [bigint, string[]][] = [];
    for (let now = 10n; now <= 800n; now += 10n) {
      const [op, at] = [oneOf(Put, Put, Put, Del, Del, Lock, undefined), random.integer(0, 4)];
      const value = String(now).padEnd(oneOf(0, 0, 1_100), '.');
      const fault = random.fraction() < 0.15 ? oneOf('lost' as const, 'unconfirmed' as const) : undefined;
      leader.faults.next = () => fault;
      await (op === undefined ? leader.rollBack(now - oneOf(0n, 9n), at) : leader.write(now, op, [at], value));
      if (op === Put && fault !== 'lost') present.set(at, `${keyOf(at)}=${value}`);
      if (op === Del && fault !== 'lost') present.delete(at);
      snapshots.push([now + 5n, [...present.values()].sort()]);
      const isRewritten = seed % 4 === 0 && now % 200n === 100n;
      if (isRewritten) await rewriteInFormerLayout(engine);
      if (random.fraction() < 0.04 || isRewritten) leader = createLeader(engine, limits);
      if (random.fraction() > 0.15) continue;
      snapshots.splice(0, random.integer(0, snapshots.length));
      leader.faults.next = () => (random.fraction() < 0.1 ? oneOf('lost' as const, 'unconfirmed' as const) : undefined);
      await leader.collect(snapshots[0]![0]);
      for (const [version, pairs] of snapshots) expect(await leader.scan(version), `seed ${seed}`).toEqual(pairs);
    }
    leader.faults.next = () => undefined;
    await leader.collect(900n);
    const long = [...present.values()].filter(({ length }) => length > 1_000).length;
    expect(await recordsOf(engine), `seed ${seed}`).toEqual([present.size, 0, long]);
  }
});
