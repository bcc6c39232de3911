import { randomBytes } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { testStorageNodeConfig } from '../src/config.ts';
import { startStorageNode } from '../src/start-storage-node.ts';

test("etcd's Defragment frees compacted history, and the status shows it", async () => {
  const dataDir = await mkdtemp(join(tmpdir(), 'flotilla-defragment-'));
  onTestFinished(() => rm(dataDir, { recursive: true, force: true }));
  const runtime = createSystemRuntime({ logger: silentLogger });
  const node = await startStorageNode({ ...testStorageNodeConfig, dataDir }, runtime, { version: 'test' });
  onTestFinished(() => node.close());
  const call = async (path: string, request: object = {}) => {
    const response = await fetch(`http://${node.addresses.grpc}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(request),
    });
    expect(response.status).toBe(200);
    return (await response.json()) as { header: { revision: string }; dbSize: string; kvs: { value: string }[] };
  };
  const [key, value] = [btoa('key'), randomBytes(100_000).toString('base64')];
  let revision = '';
  // Too little for the node to compact by itself.
  for (let version = 0; version < 9; version += 1) ({ revision } = (await call('kv/put', { key, value })).header);
  await call('maintenance/defragment');
  expect(Number((await call('maintenance/status')).dbSize)).toBeGreaterThan(900_000);
  await call('kv/compaction', { revision });
  await call('maintenance/defragment');
  expect(Number((await call('maintenance/status')).dbSize)).toBeLessThan(250_000);
  expect((await call('kv/range', { key })).kvs).toMatchObject([{ value }]);
});
