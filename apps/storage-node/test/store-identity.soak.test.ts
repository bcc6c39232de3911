import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { metapb } from '@flotilla/protocol';
import { createMemoryLogger, createSystemRuntime, type MemoryLogger, type Runtime } from '@flotilla/runtime';
import { GrpcSchedulerClient } from '@flotilla/scheduler-client';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { until } from '../../../packages/test-harness/test/until.ts';
import { type StorageNodeConfig, testStorageNodeConfig } from '../src/config.ts';
import { startStorageNode } from '../src/start-storage-node.ts';
import type { StorageNode } from '../src/storage-node.ts';

let directory: string;
let logger: MemoryLogger;
let runtime: Runtime;
let nodes: StorageNode[];
let first: StorageNode;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'flotilla-identity-'));
  logger = createMemoryLogger();
  runtime = createSystemRuntime({ logger });
  nodes = [];
  first = await start('one');
});
afterEach(async () => {
  await Promise.all(nodes.map((node) => node.close()));
  await rm(directory, { recursive: true, force: true });
});

async function start(name: string, config: Partial<StorageNodeConfig> = {}): Promise<StorageNode> {
  const merged = { ...testStorageNodeConfig, dataDir: join(directory, name), ...config };
  const node = await startStorageNode(merged, runtime, { version: '1.2.3' });
  nodes.push(node);
  return node;
}

/** A node of the first one's cluster. */
function joined(name: string, listen = '127.0.0.1:0'): Promise<StorageNode> {
  return start(name, { scheduler: first.addresses.scheduler, listen });
}

async function storesOf(cluster: StorageNode): Promise<readonly metapb.Store[]> {
  const client = await GrpcSchedulerClient.connect({ endpoints: [cluster.addresses.scheduler], runtime });
  try {
    return await client.getAllStores();
  } finally {
    await client.close();
  }
}

describe('a data directory that was copied while its node stood still', () => {
  test.each(['original', 'copy'])(
    'is one store: the %s is the first to start, and the other is refused',
    async (which) => {
      const { storeId, close } = await joined('original');
      await close();
      await cp(join(directory, 'original'), join(directory, 'copy'), { recursive: true });
      expect((await joined(which)).storeId).toBe(storeId);
      const other = which === 'copy' ? 'original' : 'copy';
      for (const _attempt of [1, 2]) {
        await expect(joined(other)).rejects.toMatchObject({
          code: 'outdatedDirectory',
          exitCode: 77,
          message: expect.stringMatching(new RegExp(`is a copy.* flotilla store remove ${storeId}$`)),
        });
      }
      expect(logger.messages('warn')).toContain('a process was refused as a store');
    },
  );
});

test('a node that carries the scheduler is one process too, and may move with its directory', async () => {
  const { addresses, close, storeId } = first;
  await close();
  await cp(join(directory, 'one'), join(directory, 'copy'), { recursive: true });
  const original = await start('one', { listen: addresses.grpc });
  await expect(start('copy')).rejects.toMatchObject({
    code: 'outdatedDirectory',
    exitCode: 77,
    message: expect.stringMatching(
      new RegExp(`copy of the directory of store ${storeId}, which runs at ${addresses.grpc}`),
    ),
  });
  await original.close();
  expect((await start('copy')).storeId).toBe(storeId);
});

test('a node that lost its disk begins anew where it was', async () => {
  const lost = await joined('two');
  await lost.close();
  await rm(join(directory, 'two'), { recursive: true });
  const again = await joined('two', lost.addresses.grpc);
  expect(again.storeId).not.toBe(lost.storeId);
  const addresses = new Map((await storesOf(first)).map(({ id, address }) => [id, address]));
  expect([addresses.get(lost.storeId), addresses.get(again.storeId)]).toEqual(['', lost.addresses.grpc]);
});

test('two nodes may exchange their addresses', async () => {
  const [two, three] = [await joined('two'), await joined('three')];
  const client = first.createClient();
  await client.put(Buffer.from('ship'), Buffer.from('Endurance'));
  await until(() =>
    first.store.status().every(({ region }) => region?.peers.filter(({ role }) => role === 0).length === 3),
  );
  await Promise.all([two.close(), three.close()]);
  const moved = [await joined('two', three.addresses.grpc), await joined('three', two.addresses.grpc)];
  expect(moved.map(({ storeId }) => storeId)).toEqual([two.storeId, three.storeId]);
  await until(() => moved.every((node) => node.readiness().isReady));
  await client.put(Buffer.from('ship'), Buffer.from('Fram'));
  expect(Buffer.from((await client.get(Buffer.from('ship'))) ?? []).toString()).toBe('Fram');
  await client.close();
});
