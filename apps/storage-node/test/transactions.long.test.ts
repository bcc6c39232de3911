import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { createSystemRuntime, type Runtime, silentLogger } from '@flotilla/runtime';
import { GrpcSchedulerClient } from '@flotilla/scheduler-client';
import { createTransactionClient, type TransactionClient } from '@flotilla/transaction';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { until } from '../../../packages/test-harness/test/until.ts';
import { testStorageNodeConfig } from '../src/config.ts';
import { startStorageNode } from '../src/start-storage-node.ts';
import type { StorageNode } from '../src/storage-node.ts';

const released = fileURLToPath(new URL('../../../../shared/released/e486613.tgz', import.meta.url));

let directory: string;
let runtime: Runtime;
let closers: (() => Promise<void>)[];
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'flotilla-transactions-'));
  runtime = createSystemRuntime({ logger: silentLogger });
  closers = [];
});
afterEach(async () => {
  for (const close of closers.reverse()) await close();
  await rm(directory, { recursive: true, force: true });
});

async function start(dataDir = join(directory, 'node')): Promise<StorageNode> {
  const node = await startStorageNode({ ...testStorageNodeConfig, dataDir }, runtime, { version: 'test' });
  closers.push(() => node.close());
  return node;
}

/** A client in another process, as far as the node can tell. */
async function connect(node: StorageNode): Promise<TransactionClient<string>> {
  const schedulerClient = await GrpcSchedulerClient.connect({ endpoints: [node.addresses.scheduler], runtime });
  closers.push(() => schedulerClient.close());
  const client = createTransactionClient({ schedulerClient, runtime, encoding: 'text' });
  closers.push(() => client.close());
  return client;
}

async function entries(client: TransactionClient<string>): Promise<Record<string, string>> {
  const found: Record<string, string> = {};
  for await (const { key, value } of (await client.snapshot()).scan()) found[key] = value;
  return found;
}

test('clients over gRPC and in the node’s process see the same transactions, and raw clients none', async () => {
  const node = await start();
  const near = node.createTransactionClient({ encoding: 'text' });
  const far = await connect(node);
  const raw = node.createClient();
  closers.push(
    () => near.close(),
    () => raw.close(),
  );
  await near.transaction(async (tx) => {
    tx.put('alice', '70');
    tx.put('bob', '30');
  });
  const count = 10;
  await Promise.all(
    Array.from({ length: count }, (_, index) =>
      (index % 2 === 0 ? near : far).transaction(async (tx) => {
        const [from, to] = [Number(await tx.getForUpdate('alice')), Number(await tx.get('bob'))];
        tx.put('alice', String(from - 1));
        tx.put('bob', String(to + 1));
      }),
    ),
  );
  expect(await entries(far)).toEqual({ alice: '60', bob: '40' });
  await raw.put(Buffer.from('alice'), Buffer.from('raw'));
  expect(await entries(near)).toEqual({ alice: '60', bob: '40' });
  const pairs = [];
  for await (const { key, value } of raw.scan()) pairs.push(`${Buffer.from(key)}=${Buffer.from(value)}`);
  expect(pairs).toEqual(['alice=raw']);
});

test('old versions are forgotten, snapshots of then say so, and a live transaction survives the shortest lifetime', async () => {
  const dataDir = join(directory, 'node');
  const config = { ...testStorageNodeConfig, dataDir, versionLifetimeMs: 1_000 };
  const node = await startStorageNode(config, runtime, { version: 'test' });
  const client = node.createTransactionClient({ encoding: 'text' });
  closers.push(
    () => node.close(),
    () => client.close(),
  );
  const put = (value: string) => client.transaction(async (tx) => tx.put('key', value));
  await put('old');
  await put('new');
  const live = await client.begin();
  const beganMs = Date.now();
  expect(await live.get('other')).toBeUndefined();
  const read = async (agoMs: number) => {
    await using snapshot = await client.snapshot({ agoMs });
    return await snapshot.get('key').catch((error: { readonly code: string }) => error.code);
  };
  await until(async () => (await read(Date.now() - beganMs + 1_000)) === 'snapshotExpired');
  // Old versions are collected when the transaction is older than the shortest lifetime that a node takes.
  await until(() => Date.now() - beganMs > 10_000);
  await client.collect(10_000);
  live.put('other', (await live.get('key')) ?? '');
  await live.commit();
  expect(await entries(client)).toEqual({ key: 'new', other: 'new' });
});

test.skipIf(!existsSync(released))('a data directory of the released build takes transactions', async () => {
  await promisify(execFile)('tar', ['xzf', released, '-C', directory]);
  const node = await start(join(directory, 'node'));
  const client = node.createTransactionClient({ encoding: 'text' });
  closers.push(() => client.close());
  expect(await entries(client)).toEqual({});
  await client.transaction(async (tx) => tx.put('key', 'value'));
  expect(await entries(client)).toEqual({ key: 'value' });
});
