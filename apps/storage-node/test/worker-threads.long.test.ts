import { mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Worker } from 'node:worker_threads';
import type { RaftStore } from '@flotilla/raftstore';
import { createMemoryLogger, createSystemRuntime } from '@flotilla/runtime';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { until } from '../../../packages/test-harness/test/until.ts';
import { testStorageNodeConfig } from '../src/config.ts';
import { startStorageNode } from '../src/start-storage-node.ts';
import type { StorageNode } from '../src/storage-node.ts';

const mib = 1024 * 1024;
const threads: Worker[] = [];
const note = (thread: Worker): void => {
  threads.push(thread);
};
let dataDir: string;
let node: StorageNode;

beforeEach(async () => {
  dataDir = await mkdtemp(join(tmpdir(), 'flotilla-node-'));
  process.on('worker', note);
});

afterEach(async () => {
  await node.close();
  process.off('worker', note);
  threads.length = 0;
  await rm(dataDir, { recursive: true, force: true });
});

async function start() {
  const logger = createMemoryLogger();
  const often = { regionHeartbeatIntervalMs: 50, storeHeartbeatIntervalMs: 50, splitCheckIntervalMs: 50 };
  const whole = { ...testStorageNodeConfig, dataDir, ...often };
  node = await startStorageNode(whole, createSystemRuntime({ logger }), { version: '1.2.3' });
  return logger;
}

async function workers(): Promise<{ name: string; runsOn: string; threadId?: number }[]> {
  return ((await (await fetch(`http://${node.addresses.http}/status`)).json()) as { workers: [] }).workers;
}

async function logBytes(): Promise<number> {
  const sizeOf = async (name: string) => (await stat(join(dataDir, 'log', name)).catch(() => ({ size: 0 }))).size;
  const sizes = await Promise.all((await readdir(join(dataDir, 'log'))).map(sizeOf));
  return sizes.reduce((total, size) => total + size, 0);
}

const statsOf = (name: string) => (node.store as RaftStore).metrics().workers[name]!;
const threadOf = (name: string) => threads.find(({ threadId }) => threadId === statsOf(name).threadId)!;

test('a node with the scheduler inside starts its workers on threads when they have work, replaces them, and ends them', async () => {
  const logger = await start();
  const client = node.createClient();
  // The log needs its worker only for a segment that is half full, and under a light load it begins new ones before that.
  const writeUntil = async (holds: () => unknown): Promise<void> => {
    await until(async () => {
      await Promise.all(Array.from({ length: 8 }, (_, n) => client.put(Buffer.from('key'), Buffer.alloc(mib, n))));
      return holds();
    });
    await client.delete(Buffer.from('key'));
  };
  await writeUntil(() => statsOf('raft-log-gc').threadId);
  await until(async () => (await workers()).every(({ runsOn }) => runsOn === 'thread'));
  await until(() => statsOf('split-check').done > 0 && statsOf('raft-log-gc').threadId);
  const listed = await workers();
  expect(listed.map(({ name }) => name).sort()).toEqual(['raft-log-gc', 'region', 'scheduler', 'split-check']);
  // No region has moved, so the region worker has had no need of its thread.
  expect(listed.find(({ name }) => name === 'region')).toEqual({ name: 'region', runsOn: 'thread' });
  expect(threads.map(({ threadId }) => threadId)).toEqual(
    expect.arrayContaining(listed.flatMap(({ threadId }) => threadId ?? [])),
  );
  await until(async () => (await logBytes()) < 5 * mib);

  await Promise.all(['raft-log-gc', 'scheduler'].map((name) => threadOf(name).terminate()));
  const { done } = statsOf('scheduler');
  await until(() => statsOf('scheduler').done > done + 5 && statsOf('scheduler').runsOn === 'thread');
  await until(() => statsOf('raft-log-gc').threadId);
  const tasks = vi.spyOn(threadOf('raft-log-gc'), 'postMessage');
  await writeUntil(() => tasks.mock.calls.some(([message]) => message.task?.type === 'prepare'));
  await until(async () => (await logBytes()) < 5 * mib);
  expect(tasks).toHaveBeenCalledWith(expect.objectContaining({ task: expect.objectContaining({ type: 'remove' }) }));
  expect([statsOf('raft-log-gc').replaced, statsOf('scheduler').replaced]).toEqual([1, 1]);

  await client.close();
  await node.close();
  expect(threads.filter(({ threadId }) => threadId !== -1)).toEqual([]);
  expect(logger.messages('error')).toEqual([]);
});
