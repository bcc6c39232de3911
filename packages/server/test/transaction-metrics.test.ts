import { MemoryEngine } from '@flotilla/engine';
import { kvrpcpb } from '@flotilla/protocol';
import { collectionPrefix } from '@flotilla/region';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { createEngineRegionStorage, TransactionStore } from '@flotilla/transaction/store';
import { Registry } from 'prom-client';
import { expect, it } from 'vitest';
import { registerCallMetrics, registerTransactionMetrics } from '../src/index.ts';

it('counts what transactions come to', async () => {
  const runtime = createSystemRuntime({ logger: silentLogger });
  const store = new TransactionStore({ storage: createEngineRegionStorage(new MemoryEngine()), runtime });
  const registry = new Registry();
  registerTransactionMetrics(registry, store);
  const key = Buffer.from('key');
  const prewrite = (startVersion: bigint) => {
    const mutations = [kvrpcpb.Mutation.create({ op: kvrpcpb.Op.Put, key, value: Buffer.from('value') })];
    return store.prewrite(
      kvrpcpb.PrewriteRequest.create({ mutations, primaryLock: key, startVersion, lockTtl: 3_000 }),
    );
  };
  await prewrite(10n);
  await prewrite(11n);
  await store.commit(kvrpcpb.CommitRequest.create({ startVersion: 10n, commitVersion: 12n, keys: [key] }));
  await prewrite(11n);
  const text = await registry.metrics();
  expect(text).toMatch(/^flotilla_transactions_prewrites_total 1$/m);
  expect(text).toMatch(/^flotilla_transactions_locked_keys_met_total 1$/m);
  expect(text).toMatch(/^flotilla_transactions_commits_total 1$/m);
  expect(text).toMatch(/^flotilla_transactions_conflicts_total 1$/m);
  expect(text).toMatch(/^flotilla_transactions_shortcut_hits_total{shortcut="row_heads"} 3$/m);
  expect(text).toMatch(/^flotilla_transactions_latched_keys 0$/m);
});

it('counts each kind of request that meets a lock, and gives none of their answers the code 0', async () => {
  const runtime = createSystemRuntime({ logger: silentLogger });
  const store = new TransactionStore({ storage: createEngineRegionStorage(new MemoryEngine()), runtime });
  const registry = new Registry();
  const observe = registerCallMetrics(registry);
  const startKey = collectionPrefix('orders');
  const [key, endKey] = ['a', 'b'].map((name) => Buffer.concat([startKey, Buffer.from(name)])) as [Buffer, Buffer];
  const value = Buffer.from('\x001');
  const mutations = [kvrpcpb.Mutation.create({ key, value })];
  await store.prewrite(
    kvrpcpb.PrewriteRequest.create({ mutations, primaryLock: key, startVersion: 10n, lockTtl: 3_000 }),
  );
  const range = { startKey, endKey, version: 20n, limit: 10 };
  const requests = {
    write: () => store.entries.write(kvrpcpb.WriteEntryRequest.create({ key, value, startTs: 20n })),
    scan: () => store.scan(kvrpcpb.ScanRequest.create(range)),
    batch: () => store.batchRead(kvrpcpb.BatchReadRequest.create({ scans: [kvrpcpb.ScanRequest.create(range)] })),
    pass: () => store.pushdownScan(kvrpcpb.PassRequest.create(range)),
    clear: () => store.entries.clear(kvrpcpb.ClearEntriesRequest.create({ ...range, startTs: 20n })),
    check: () =>
      store.validateReads(kvrpcpb.ValidateReadsRequest.create({ keys: [key], startVersion: 15n, version: 20n })),
    claim: () => store.claimKeys(kvrpcpb.ClaimKeysRequest.create({ claimId: 1, writtenKeys: [key], waitMs: 1_000 })),
  };
  for (const [name, send] of Object.entries(requests)) {
    const before = store.stats().lockedKeysMet;
    observe(`/${name}`, 0, 1, await send());
    expect(store.stats().lockedKeysMet - before, name).toBe(1);
    expect(await registry.metrics()).toContain(`flotilla_grpc_calls_total{method="${name}",code="10"} 1\n`);
  }
  store.close();
});

it.each([
  [{ regionError: { notLeader: {} } }, 14],
  [{ regionError: { serverIsBusy: { reason: 'overloaded' } } }, 8],
  [{ regionError: { serverIsBusy: { claim: '1 1' } } }, 10],
  [{ header: { error: { type: 2 } } }, 9],
  [{ error: { abort: 'too old' } }, 9],
  [{ error: '', isConditionFailed: true, regions: [{ region: {} }] }, 0],
])('counts the answer %j under the code %i', async (answer, code) => {
  const registry = new Registry();
  registerCallMetrics(registry)('/Call', 0, 1, answer);
  expect(await registry.metrics()).toContain(`flotilla_grpc_calls_total{method="Call",code="${code}"} 1\n`);
});
