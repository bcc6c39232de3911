import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  dataKey,
  dataRange,
  type Engine,
  MemoryEngine,
  openClassicLevelEngine,
  type StoredFamily,
  storedFamilies,
  userKey,
} from '@flotilla/engine';
import { errorpb, kvrpcpb } from '@flotilla/protocol';
import { createSeededRandom, SimulatedWorld } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { createEngineRegionStorage, type RegionStorage, TransactionStore, toBackupLayout } from '../src/index.ts';
import { rewriteInFormerLayout } from './former-layout.ts';

const { Del, Lock, Put } = kvrpcpb.Op;
const notLeader = errorpb.Error.create({ message: 'not the leader' });
const keyOf = (at: number) => Buffer.from(`key/${10_000 + at}`);
const numbers = (count: number, from = 0) => Array.from({ length: count }, (_, at) => from + at);

/** A new leader over an engine. It counts the records that it reads in pages and writes, and loses its leadership after `writesLeft`. `stalls` hold its next page back. */
function createLeader(engine: Engine, limits = {}) {
  const inner = createEngineRegionStorage(engine);
  const database = { paged: 0, written: 0, writesLeft: Number.POSITIVE_INFINITY, term: 1 };
  const stalls: { page?: (() => Promise<unknown>) | undefined } = {};
  const stall = (kind: keyof typeof stalls) => {
    const work = stalls[kind];
    stalls[kind] = undefined;
    return work?.();
  };
  const storage: RegionStorage = {
    ...inner,
    view(context) {
      const seen = inner.view(context);
      if (context.term > 0 && context.term !== database.term) return { type: 'refused', error: notLeader };
      return seen.type === 'done' ? { ...seen, value: { ...seen.value, term: database.term } } : seen;
    },
    async snapshot(context) {
      const opened = await inner.snapshot(context);
      if (opened.type === 'refused') return opened;
      const scan: typeof opened.value.scan = async (...args) => {
        const page = await opened.value.scan(...args);
        await stall('page');
        database.paged += page.length;
        return page;
      };
      return { ...opened, value: { ...opened.value, scan } };
    },
    async write(context, term, changes) {
      database.writesLeft -= 1;
      if (database.writesLeft < 0) return { error: notLeader };
      database.written += changes.length;
      return inner.write(context, term, changes);
    },
  };
  const runtime = new SimulatedWorld(1).createRuntime('store');
  const store = new TransactionStore({ storage, runtime, limits });
  return {
    database,
    stalls,
    store,
    write(startVersion: bigint, op: kvrpcpb.Op, keys: number[], value = String(startVersion)) {
      const mutations = keys.map((at) => kvrpcpb.Mutation.create({ op, key: keyOf(at), value: Buffer.from(value) }));
      return store.prewrite(
        kvrpcpb.PrewriteRequest.create({ mutations, primaryLock: keyOf(0), startVersion, tryOnePc: true }),
      );
    },
    async scan(version: bigint, limit = 5_000, reverse = false) {
      const { pairs } = await store.scan(kvrpcpb.ScanRequest.create({ version, limit, reverse }));
      return pairs.map(({ key, value }) => `${Buffer.from(key)}=${Buffer.from(value)}`);
    },
    gc: (safePoint: bigint) => store.gc(kvrpcpb.GcRequest.create({ safePoint })),
    async costOf(work: () => Promise<unknown>) {
      Object.assign(database, { paged: 0, written: 0 });
      await work();
      return { paged: database.paged, written: database.written };
    },
  };
}

async function recordsOf(engine: MemoryEngine, family: StoredFamily): Promise<number> {
  return (await engine.scan(dataRange(family, Buffer.of(), Buffer.of()))).length;
}

/** A new database with the records of a backup. */
async function restoredFrom(engine: MemoryEngine): Promise<MemoryEngine> {
  const restored = new MemoryEngine();
  const batch = restored.batch();
  for (const own of storedFamilies) {
    const stored = await engine.scan(dataRange(own, Buffer.of(), Buffer.of()));
    const { family, pairs } = toBackupLayout({
      family: own,
      pairs: stored.map(({ key, value }) => ({ key: userKey(own, key), value })),
    });
    for (const { key, value } of pairs) batch.put(dataKey(family, key), value);
  }
  await restored.write(batch, { sync: false });
  return restored;
}

test('an insert writes one record, a scan reads one at any age, and a collection reads none', async () => {
  const { costOf, gc, scan, write } = createLeader(new MemoryEngine());
  expect((await costOf(() => write(10n, Put, numbers(100)))).written).toBe(100);
  await gc(5n);
  for (const start of [20n, 30n, 40n]) await write(start, Put, numbers(10));
  expect((await costOf(() => scan(50n))).paged).toBe(100);
  expect(await costOf(() => gc(50n))).toEqual({ paged: 0, written: 31 });
});

test('a key that was only locked leaves nothing in a converted region', async () => {
  const engine = new MemoryEngine();
  const { gc, store, write } = createLeader(engine);
  await gc(1n);
  const request = { keys: [keyOf(1)], primaryLock: keyOf(1), startVersion: 10n, forUpdateTs: 10n };
  await store.pessimisticLock(kvrpcpb.PessimisticLockRequest.create(request));
  await gc(5n);
  expect((await store.scanLocks(kvrpcpb.ScanLocksRequest.create({ maxVersion: 10n, limit: 9 }))).locks).toHaveLength(1);
  await store.pessimisticRollback(kvrpcpb.PessimisticRollbackRequest.create(request));
  await write(20n, Lock, [2]);
  await write(30n, Del, [3]);
  await gc(40n);
  // The one record says that the region is converted.
  expect([await recordsOf(engine, 'history'), await recordsOf(engine, 'write')]).toEqual([1, 0]);
});

test('a conversion that ends at any write changes no snapshot and no backup, and the next leaders complete it', async () => {
  for (let seed = 1; seed <= 16; seed += 1) {
    const random = createSeededRandom(seed);
    const engine = new MemoryEngine();
    const limits = { collectedKeysPerStep: 2, collectedRecordsPerWrite: 1, walkedVersions: 1 + (seed % 3) };
    const present = new Map<number, string>();
    const snapshots = new Map<bigint, string[]>();
    let now = 0n;
    for (let term = 0; term < 6; term += 1) {
      if (term === 1 || random.fraction() < 0.2) await rewriteInFormerLayout(engine);
      const { database, gc, scan, write } = createLeader(engine, limits);
      for (let step = 0; step < 8; step += 1) {
        now += 10n;
        const [op, at] = [[Put, Put, Del, Lock][random.integer(0, 4)]!, random.integer(0, 5)];
        const value = String(now).padEnd(random.fraction() < 0.2 ? 1_100 : 0, '.');
        await write(now, op, [at], value);
        if (op === Put) present.set(at, `${keyOf(at)}=${value}`);
        if (op === Del) present.delete(at);
        snapshots.set(now + 5n, [...present.values()].sort());
      }
      const safePoint = now - 35n;
      database.writesLeft = random.integer(1, 12);
      if (term > 0) await gc(safePoint);
      const restored = createLeader(await restoredFrom(engine));
      for (const [version, pairs] of snapshots) {
        if (version < safePoint) continue;
        expect(await restored.scan(version), `seed ${seed}`).toEqual(pairs);
        expect(await scan(version), `seed ${seed}`).toEqual(pairs);
        expect(await scan(version, 9, true), `seed ${seed}`).toEqual(pairs.toReversed());
      }
    }
    const last = createLeader(engine);
    for (const _ of [1, 2]) await last.gc(now + 5n);
    expect(await last.scan(now + 5n), `seed ${seed}`).toEqual(snapshots.get(now + 5n));
    const long = [...present.values()].filter(({ length }) => length > 1_000).length;
    const records = await Promise.all(
      (['write', 'history', 'default'] as const).map((family) => recordsOf(engine, family)),
    );
    // The region has its records of the conversion and of the safe point.
    expect(records, `seed ${seed}`).toEqual([present.size, 1, long + 1]);
  }
});

test('a new leader jumps over deleted keys at once, and finds a key that came back', async () => {
  const engine = new MemoryEngine();
  const first = createLeader(engine);
  await first.write(10n, Put, numbers(600));
  await first.write(20n, Del, numbers(599));
  await first.scan(30n, 1);
  await first.write(35n, Put, [700]);
  const second = createLeader(engine);
  expect(
    (await second.costOf(async () => expect(await second.scan(40n, 1)).toEqual(['key/10599=10']))).paged,
  ).toBeLessThan(5);
  // The record has to be corrected by the write that succeeds, also when the leader's memory has the key from one that failed.
  second.database.writesLeft = 0;
  await second.write(50n, Put, [300]);
  second.database.writesLeft = 1;
  await second.write(60n, Put, [300]);
  expect(await createLeader(engine).scan(70n, 1)).toEqual(['key/10300=60']);
  expect(await createLeader(engine).scan(15n)).toHaveLength(600);
});

test('a collection does not go on after another leader has collected', async () => {
  const engine = new MemoryEngine();
  for (const start of [10n, 20n]) await createLeader(engine).write(start, Put, [1]);
  await rewriteInFormerLayout(engine);
  const { database, gc, scan, stalls } = createLeader(engine);
  stalls.page = async () => {
    const other = createLeader(engine);
    await other.write(30n, Del, [1]);
    await other.gc(40n);
    database.term += 2;
  };
  await gc(25n);
  expect(await scan(50n)).toEqual([]);
});

test('the engine learns of the space that deletions leave behind in heads', async () => {
  const path = await mkdtemp(join(tmpdir(), 'flotilla-layout-'));
  const engine = await openClassicLevelEngine({ path });
  onTestFinished(() => engine.close().then(() => rm(path, { recursive: true })));
  const { write } = createLeader(engine);
  await write(10n, Put, numbers(100), 'v'.repeat(1_000));
  await write(20n, Del, numbers(100));
  await engine.write(engine.batch(), { sync: true });
  expect(engine.space?.stats.deletedBytes).toBeGreaterThan(100_000);
});

test('keys that were deleted in many steps, and never scanned, are one run for the next leader', async () => {
  const engine = new MemoryEngine();
  const first = createLeader(engine, { deletionsPerSurvey: 2, minKeysPerSavedRange: 8, savedDeadRanges: 1 });
  await first.write(10n, Put, numbers(201));
  for (const step of numbers(10)) {
    await first.write(20n, Del, numbers(20, 20 * step));
    await new Promise(setImmediate);
  }
  const { costOf, scan } = createLeader(engine);
  const { paged } = await costOf(async () => expect(await scan(100n, 1)).toEqual(['key/10200=10']));
  expect(paged).toBeLessThan(10);
});
