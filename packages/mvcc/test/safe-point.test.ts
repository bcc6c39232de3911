import { dataRange, MemoryEngine, userKey } from '@flotilla/engine';
import { kvrpcpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { clusterKeyOf } from '@flotilla/txn-format';
import { expect, test } from 'vitest';
import { createEngineRegionStorage, type RegionView, TransactionStore } from '../src/index.ts';

const key = Buffer.from('z');

/** A new leader over the data. Without a safe point, the scheduler is out of its reach. */
function leaderOf(engine: MemoryEngine, region: Partial<RegionView>, safePoint?: bigint) {
  const whole = createEngineRegionStorage(engine);
  const view: typeof whole.view = (context) => {
    const seen = whole.view(context);
    return seen.type === 'done' ? { ...seen, value: { ...seen.value, ...region } } : seen;
  };
  const ask = async () => safePoint ?? Promise.reject(new Error('no scheduler'));
  const runtime = new SimulatedWorld(1).createRuntime('store');
  const store = new TransactionStore({
    storage: { ...whole, view },
    runtime,
    time: { timestamp: ask, safePoint: ask },
  });
  const mutations = [kvrpcpb.Mutation.create({ key, value: key })];
  return {
    get: (version: bigint) => store.get(kvrpcpb.GetRequest.create({ key, version })),
    scan: (version: bigint) => store.scan(kvrpcpb.ScanRequest.create({ version, limit: 1 })),
    gc: (upTo: bigint) => store.gc(kvrpcpb.GcRequest.create({ safePoint: upTo })),
    lock: (startVersion: bigint) =>
      store.pessimisticLock(kvrpcpb.PessimisticLockRequest.create({ keys: [key], primaryLock: key, startVersion })),
    put: (startVersion: bigint) =>
      store.prewrite(kvrpcpb.PrewriteRequest.create({ mutations, primaryLock: key, startVersion, tryOnePc: true })),
  };
}

/** Data in which the version that a snapshot at 15 saw is collected, by a leader that knew the safe point beforehand. */
async function collected() {
  const engine = new MemoryEngine();
  for (const start of [10n, 20n]) await leaderOf(engine, {}, 0n).put(start);
  await leaderOf(engine, {}, 30n).gc(30n);
  return engine;
}

test('a new leader without a scheduler takes the safe point from its data, and prewrites plainly', async () => {
  const leader = leaderOf(await collected(), {});
  expect((await leader.get(15n)).error?.abort).toMatch(/30/);
  expect(await leader.get(40n)).toMatchObject({ regionError: undefined, error: undefined, notFound: false });
  expect(await leader.put(50n)).toMatchObject({ regionError: undefined, errors: [], onePcCommitTs: 0n });
});

test.each([
  { change: 'split', region: { version: 2, startKey: clusterKeyOf(Buffer.from('m')) } },
  { change: 'merge', region: { version: 2 } },
])('after a $change, a leader is busy until the scheduler has told the safe point', async ({ region }) => {
  const engine = await collected();
  for (const [name, request] of Object.entries(leaderOf(engine, region))) {
    expect((await request(15n)).regionError?.serverIsBusy, name).toBeDefined();
  }
  expect((await leaderOf(engine, region, 30n).get(15n)).error?.abort).toMatch(/30/);
});

test.each([
  { start: '', end: '', keys: ['t\0\xff'] },
  { start: 'tom', end: '', keys: ['tom\0\xff'] },
  { start: 'tom', end: 'tom\0', keys: [] },
])('the record lies within its region, at no key of raw calls: %j', async ({ end, keys, start }) => {
  const engine = new MemoryEngine();
  await leaderOf(engine, { startKey: Buffer.from(start), endKey: Buffer.from(end) }, 0n).gc(30n);
  const pairs = await engine.scan(dataRange('default', Buffer.of(), Buffer.of()));
  expect(pairs.map((pair) => Buffer.from(userKey('default', pair.key)).toString('latin1'))).toEqual(keys);
});
