import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createMemoryLogger, createSystemRuntime } from '@flotilla/runtime';
import { ClusterAddresses, RememberedMembers, SchedulerHost } from '@flotilla/server';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { CleanupStack } from '../src/cleanup-stack.ts';
import { ClusterGuard } from '../src/cluster-guard.ts';
import { type StorageNodeConfig, testStorageNodeConfig } from '../src/config.ts';
import { openDataDirectory } from '../src/data-directory.ts';
import { DamageWatch } from '../src/healing/damage-watch.ts';
import { HealingState } from '../src/healing/healing-state.ts';
import { linkScheduler, type SchedulerLink } from '../src/scheduler-link.ts';

let root: string;
let cleanup: CleanupStack;
let giveUp: AbortController;
beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'flotilla-node-'));
  giveUp = new AbortController();
  cleanup = new CleanupStack((name, error) => {
    throw new Error(name, { cause: error });
  });
});
afterEach(async () => {
  giveUp.abort();
  await cleanup.run();
  await rm(root, { recursive: true, force: true });
});

async function link(config: Partial<StorageNodeConfig>, dataDir = root): Promise<SchedulerLink> {
  const runtime = createSystemRuntime({ logger: createMemoryLogger() });
  const nowMs = () => runtime.clock.monotonicMs();
  const directory = await openDataDirectory(dataDir);
  return linkScheduler({
    config: { ...testStorageNodeConfig, ...config },
    directory,
    guard: new ClusterGuard(directory, runtime, cleanup, (error) => giveUp.abort(error)),
    members: await RememberedMembers.open(directory.membersPath, runtime),
    watch: new DamageWatch(new HealingState(runtime.clock), runtime),
    runtime,
    cleanup,
    clusterAddresses: new ClusterAddresses(),
    host: new SchedulerHost({ logger: runtime.logger, maxRequestBytes: 65_536, nowMs, observe: () => {} }),
    address: '127.0.0.1:1',
    signal: giveUp.signal,
  });
}

test('runs a scheduler inside, which others reach too', async () => {
  const inside = await link({});
  expect(inside.isInside).toBe(true);
  const outside = await link({ scheduler: inside.address });
  expect(outside.isInside).toBe(false);
  expect(outside.client.clusterId).toBe(inside.client.clusterId);
  expect(await outside.client.allocId()).not.toBe(await inside.client.allocId());
});

test('finds its scheduler by the remembered members when the given address is gone, and keeps that list current', async () => {
  const inside = await link({});
  const { membersPath, path } = await openDataDirectory(join(root, 'other'));
  await writeFile(membersPath, `${inside.address}\n`);
  const outside = await link({ scheduler: '127.0.0.1:2' }, path);
  expect(outside.client.clusterId).toBe(inside.client.clusterId);
  await vi.waitFor(async () => expect(await readFile(membersPath, 'utf8')).toContain('["127.0.0.1:1"]'), {
    timeout: 20_000,
  });
});

test('keeps the cluster over a restart', async () => {
  const { clusterId } = (await link({})).client;
  await cleanup.run();
  expect((await link({})).client.clusterId).toBe(clusterId);
});

test('refuses a port that is in use', async () => {
  const { address } = await link({});
  await expect(link({ schedulerListen: address }, join(root, 'other'))).rejects.toMatchObject({ code: 'portInUse' });
});

test('waits for a scheduler until it is told to give up', async () => {
  const { address } = await link({});
  await cleanup.run();
  const waiting = link({ scheduler: address });
  giveUp.abort(new Error('enough'));
  await expect(waiting).rejects.toThrow('enough');
});
