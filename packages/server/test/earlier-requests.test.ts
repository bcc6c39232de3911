import { MemoryEngine } from '@flotilla/engine';
import { kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { createEngineRegionStorage, TransactionStore } from '@flotilla/transaction/store';
import { expect, it } from 'vitest';
import { createLocalStore, testServerConfig } from '../src/index.ts';
import { testContext as context, FakeStore } from './fake-store.ts';

// Calls inside a process are not encoded, so no decoder gives a request the fields that were added after its first release.

const { TinyKv } = tinykvpb;
const key = Buffer.from('a');
const value = Buffer.from('1');

it('scans raw keys for a request without an end key', async () => {
  const local = createLocalStore(new FakeStore(), testServerConfig);
  await local.call(TinyKv.rawPut.path, kvrpcpb.RawPutRequest.create({ context, key, value }));
  const scan: kvrpcpb.RawScanRequest = { context, startKey: key, limit: 10, cf: '' };
  expect(await local.call(TinyKv.rawScan.path, scan)).toMatchObject({ kvs: [{ key, value }] });
});

it("runs a transaction from requests that have only TinyKV's fields", async () => {
  const runtime = createSystemRuntime({ logger: silentLogger });
  const transactions = new TransactionStore({ storage: createEngineRegionStorage(new MemoryEngine()), runtime });
  const local = createLocalStore(new FakeStore(), testServerConfig, transactions);
  const mutations = [{ op: kvrpcpb.Op.Put, key, value }];
  const prewrite: kvrpcpb.PrewriteRequest = { context, mutations, primaryLock: key, startVersion: 10n, lockTtl: 3_000 };
  expect(await local.call(TinyKv.kvPrewrite.path, prewrite)).toMatchObject({ errors: [] });
  const status: kvrpcpb.CheckTxnStatusRequest = { context, primaryKey: key, lockTs: 10n, currentTs: 11n };
  expect(await local.call(TinyKv.kvCheckTxnStatus.path, status)).toMatchObject({ lockTtl: 3_000 });
  const get: kvrpcpb.GetRequest = { context, key, version: 20n };
  expect(await local.call(TinyKv.kvGet.path, get)).toMatchObject({ error: { locked: { lockVersion: 10n } } });
  const resolve: kvrpcpb.ResolveLockRequest = { context, startVersion: 10n, commitVersion: 21n };
  expect(await local.call(TinyKv.kvResolveLock.path, resolve)).toMatchObject({ error: undefined });
  const scan: kvrpcpb.ScanRequest = { context, startKey: key, limit: 10, version: 30n };
  expect(await local.call(TinyKv.kvScan.path, scan)).toMatchObject({ pairs: [{ value }] });
});
