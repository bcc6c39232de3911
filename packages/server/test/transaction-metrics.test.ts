import { MemoryEngine } from '@flotilla/engine';
import { kvrpcpb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { createEngineRegionStorage, TransactionStore } from '@flotilla/transaction/store';
import { Registry } from 'prom-client';
import { expect, it } from 'vitest';
import { registerTransactionMetrics } from '../src/index.ts';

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
  expect(text).toMatch(/^flotilla_transactions_shortcut_hits_total{shortcut="known_keys"} 3$/m);
  expect(text).toMatch(/^flotilla_transactions_latched_keys 0$/m);
});
