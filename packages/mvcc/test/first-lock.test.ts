import { dataRange, MemoryEngine } from '@flotilla/engine';
import { kvrpcpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test, vi } from 'vitest';
import { createEngineRegionStorage, TransactionStore } from '../src/index.ts';
import { rewriteInFormerLayout } from './former-layout.ts';

const key = Buffer.from('key');

function storeOver(engine: MemoryEngine) {
  const runtime = new SimulatedWorld(1).createRuntime('store');
  return new TransactionStore({ storage: createEngineRegionStorage(engine), runtime });
}

test('a lock stays in sight of scans when all versions of its key are collected', async () => {
  const store = storeOver(new MemoryEngine());
  const prewrite = (op: kvrpcpb.Op, startVersion: bigint, tryOnePc: boolean) => {
    const mutations = [kvrpcpb.Mutation.create({ op, key })];
    return store.prewrite(kvrpcpb.PrewriteRequest.create({ mutations, primaryLock: key, startVersion, tryOnePc }));
  };
  await prewrite(kvrpcpb.Op.Del, 10n, true);
  await prewrite(kvrpcpb.Op.Put, 30n, false);
  await store.gc(kvrpcpb.GcRequest.create({ safePoint: 20n }));
  const { pairs } = await store.scan(kvrpcpb.ScanRequest.create({ version: 40n, limit: 1 }));
  expect(pairs[0]?.error?.locked?.lockVersion).toBe(30n);
});

test('garbage collection leaves nothing of a key that was only locked and given up', async () => {
  const engine = new MemoryEngine();
  const store = storeOver(engine);
  const request = { keys: [key], primaryLock: key, startVersion: 10n, forUpdateTs: 10n };
  const records = () => engine.scan(dataRange('write', Buffer.of(), Buffer.of()));
  await store.pessimisticLock(kvrpcpb.PessimisticLockRequest.create(request));
  await store.pessimisticRollback(kvrpcpb.PessimisticRollbackRequest.create(request));
  expect(await records()).toHaveLength(1);
  await store.gc(kvrpcpb.GcRequest.create({ safePoint: 5n }));
  expect(await records()).toEqual([]);
});

test('a large garbage collection takes several snapshots, and leaves no key out between them', async () => {
  const engine = new MemoryEngine();
  let store = storeOver(engine);
  const keys = Array.from({ length: 2_300 }, (_, at) => Buffer.from(`key ${at}`));
  for (const startVersion of [10n, 20n]) {
    const mutations = keys.map((one) => kvrpcpb.Mutation.create({ op: kvrpcpb.Op.Put, key: one, value: one }));
    await store.prewrite(kvrpcpb.PrewriteRequest.create({ mutations, primaryLock: keys[0]!, startVersion }));
    await store.commit(kvrpcpb.CommitRequest.create({ keys, startVersion, commitVersion: startVersion + 1n }));
  }
  await rewriteInFormerLayout(engine);
  store = storeOver(engine);
  // The former layout keeps each key's head and versions in one family.
  const records = async () => (await engine.scan(dataRange('write', Buffer.of(), Buffer.of()))).length;
  expect(await records()).toBe(3 * keys.length);
  const snapshot = vi.spyOn(engine, 'snapshot');
  await store.gc(kvrpcpb.GcRequest.create({ safePoint: 30n }));
  expect(snapshot.mock.calls.length).toBeGreaterThan(1);
  expect(await records()).toBe(keys.length);
  const { pairs } = await store.scan(kvrpcpb.ScanRequest.create({ version: 40n, limit: 5_000 }));
  expect(pairs).toHaveLength(keys.length);
});
