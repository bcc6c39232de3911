import { MemoryEngine } from '@flotilla/engine';
import { kvrpcpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { createEngineRegionStorage, type TransactionLimits, TransactionStore } from '../src/index.ts';

function createLeader(engine: MemoryEngine, limits: Partial<TransactionLimits> = {}) {
  const inner = createEngineRegionStorage(engine);
  const database = { lookups: 0, afterSnapshot: async (): Promise<unknown> => undefined };
  const snapshot: typeof inner.snapshot = async (context) => {
    const opened = await inner.snapshot(context);
    if (opened.type === 'refused') return opened;
    await database.afterSnapshot();
    const getSync: typeof opened.value.getSync = (family, key) => {
      database.lookups += 1;
      return opened.value.getSync(family, key);
    };
    return { type: 'done', value: { ...opened.value, getSync } };
  };
  const runtime = new SimulatedWorld(1).createRuntime('store');
  const store = new TransactionStore({
    storage: { ...inner, snapshot },
    runtime,
    limits: { requestsBeforeLockedKeys: 1, ...limits },
  });
  const prewrite = (names: string, startVersion: bigint, tryOnePc = false) => {
    const mutations = [...names].map((name) => kvrpcpb.Mutation.create({ key: Buffer.from(name) }));
    const primaryLock = Buffer.from(names.charAt(0));
    return store.prewrite(kvrpcpb.PrewriteRequest.create({ mutations, primaryLock, startVersion, tryOnePc }));
  };
  const lockedIn = async (version: bigint) => {
    const { pairs } = await store.scan(kvrpcpb.ScanRequest.create({ version, limit: 100 }));
    return pairs.flatMap(({ error, key }) => (error === undefined ? [] : Buffer.from(key).toString())).join('');
  };
  return { database, lockedIn, prewrite, store };
}

test("a scan looks up only the locks that there are, also an earlier leader's", async () => {
  const engine = new MemoryEngine();
  const earlier = createLeader(engine);
  await earlier.prewrite('abcdefgh', 10n, true);
  await earlier.prewrite('b', 20n);
  const { database, lockedIn, prewrite } = createLeader(engine);
  await lockedIn(30n);
  await prewrite('fx', 40n);
  database.lookups = 0;
  expect([await lockedIn(50n), database.lookups]).toEqual(['bfx', 3]);
});

test("a scan meets a lock that its snapshot has, although the lock's commit comes before the scan reaches it", async () => {
  const { database, lockedIn, prewrite, store } = createLeader(new MemoryEngine());
  await prewrite('a', 10n);
  await lockedIn(5n);
  const keys = [Buffer.from('a')];
  database.afterSnapshot = () =>
    store.commit(kvrpcpb.CommitRequest.create({ keys, startVersion: 10n, commitVersion: 11n }));
  expect(await lockedIn(20n)).toBe('a');
});

test('with more locks than the limit, each is looked up', async () => {
  const { lockedIn, prewrite } = createLeader(new MemoryEngine(), { lockedKeys: 2 });
  await lockedIn(5n);
  await prewrite('abc', 10n);
  expect(await lockedIn(20n)).toBe('abc');
});
