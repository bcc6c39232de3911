import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { flotillapb, type metapb, schedulerpb } from '@flotilla/protocol';
import { createMemoryLogger, createSystemRuntime, type MemoryLogger, type Runtime } from '@flotilla/runtime';
import { RequestError, SchedulerHost, startGrpcServer } from '@flotilla/server';
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest';
import { testServerConfig } from '../../../packages/server/test/test-config.ts';
import { until } from '../../../packages/test-harness/test/until.ts';
import { type StorageNodeConfig, testStorageNodeConfig } from '../src/config.ts';
import { startStorageNode } from '../src/start-storage-node.ts';
import type { StorageNode } from '../src/storage-node.ts';

let directory: string;
let logger: MemoryLogger;
let runtime: Runtime;
let nodes: StorageNode[];
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'flotilla-node-'));
  logger = createMemoryLogger();
  runtime = createSystemRuntime({ logger });
  nodes = [];
});
afterEach(async () => {
  await Promise.all(nodes.map((node) => node.close()));
  await rm(directory, { recursive: true, force: true });
});

async function start(
  name: string,
  config: Partial<StorageNodeConfig> = {},
  signal?: AbortSignal,
): Promise<StorageNode> {
  const merged = { ...testStorageNodeConfig, dataDir: join(directory, name), ...config };
  const node = await startStorageNode(merged, runtime, { version: '1.2.3', signal });
  nodes.push(node);
  return node;
}

interface StatusPage {
  readonly phase: string;
  readonly version: string;
  readonly regions: readonly { readonly role: number; readonly region: { readonly peers: readonly metapb.Peer[] } }[];
}

/** Members of the first region that count for its quorum; a replica that was just added is a learner. */
function voters({ regions }: StatusPage): number {
  return regions[0]?.region.peers.filter(({ role }) => role === 0).length ?? 0;
}

async function page(node: StorageNode, path: string): Promise<{ readonly code: number; readonly body: string }> {
  const response = await fetch(`http://${node.addresses.http}${path}`);
  return { code: response.status, body: await response.text() };
}

test('serves health, metrics and status', async () => {
  const node = await start('one');
  await until(() => node.store.status().filter(({ role }) => role === flotillapb.RaftRole.Leader).length === 3);
  await until(() => node.readiness().isReady);
  expect(await page(node, '/livez')).toEqual({ code: 200, body: 'ok\n' });
  expect(await page(node, '/readyz')).toEqual({ code: 200, body: '{"ready":true,"reasons":[]}' });
  const metrics = (await page(node, '/metrics')).body;
  for (const name of [
    'flotilla_store_regions 3',
    'flotilla_store_leaders 3',
    'flotilla_store_log_write_seconds_bucket{le="+Inf"',
    'flotilla_scheduler_leading 1',
    'flotilla_scheduler_stores 1',
    'process_cpu_seconds_total',
  ]) {
    expect(metrics).toContain(name);
  }
  const status = JSON.parse((await page(node, '/status')).body) as StatusPage;
  expect(status).toMatchObject({ phase: 'serving', version: '1.2.3', clusterId: node.clusterId });
  expect(status.regions).toHaveLength(3);
});

test('further nodes join the scheduler inside the first one, and get replicas', async () => {
  const first = await start('one');
  const scheduler = first.addresses.scheduler;
  const others = [await start('two', { scheduler }), await start('three', { scheduler })];
  expect(new Set([first, ...others].map(({ storeId }) => storeId)).size).toBe(3);
  expect(others.map(({ clusterId, hasScheduler }) => [clusterId, hasScheduler])).toEqual(
    others.map(() => [first.clusterId, false]),
  );
  await until(async () => {
    const status = JSON.parse((await page(others[1]!, '/status')).body) as StatusPage;
    return voters(status) === 3 && others[1]!.readiness().isReady;
  });
  expect((await page(others[1]!, '/metrics')).body).not.toMatch(/^flotilla_scheduler_/m);
});

test('a client inside a node reads and writes the whole cluster', async () => {
  const first = await start('one');
  const second = await start('two', { scheduler: first.addresses.scheduler });
  const [own, other] = [first.createClient(), second.createClient()];
  const key = Buffer.from('ship');
  await own.put(key, Buffer.from('Endurance'));
  expect(Buffer.from((await other.get(key)) ?? []).toString()).toBe('Endurance');
  await other.delete(key);
  expect(await own.get(key)).toBeUndefined();
  // The first node leads: nothing of its own client's calls went through its server.
  const metrics = (await page(first, '/metrics')).body;
  expect(metrics).not.toContain('method="RawPut"');
  await Promise.all([own.close(), other.close()]);
});

test('closing hands leadership on and lets go of directory and ports', async () => {
  const first = await start('one');
  const { scheduler } = first.addresses;
  const second = await start('two', { scheduler });
  const third = await start('three', { scheduler });
  // Each store lists its regions in the order in which it got them.
  const regionId = first.store.status()[0]?.region?.id;
  const replicaOn = (node: StorageNode) => node.store.status().find(({ region }) => region?.id === regionId);
  const leads = (node: StorageNode): boolean => replicaOn(node)?.role === flotillapb.RaftRole.Leader;
  await until(() =>
    [first, second, third].every((node) => {
      const whole = node.store
        .status()
        .filter(({ region }) => region?.peers.filter(({ role }) => role === 0).length === 3);
      return whole.length === 3;
    }),
  );
  // The scheduler lives in the first node, so leadership is brought to another one before that is closed.
  const signal = new AbortController().signal;
  await until(async () => {
    for (const node of [second, third]) if (leads(node)) await node.store.transferLeadershipAway(signal);
    return leads(first);
  });
  await second.close();
  const again = await start('two', { scheduler, listen: second.addresses.grpc, http: second.addresses.http });
  expect(again.storeId).toBe(second.storeId);
  await until(() => again.readiness().isReady);
  await first.close();
  await until(() => leads(again) || leads(third));
  expect(logger.messages('error')).toEqual([]);
});

test('what was opened is let go when the start fails', async () => {
  const first = await start('one');
  await expect(start('two', { http: first.addresses.http })).rejects.toMatchObject({ code: 'portInUse' });
  await start('two');
});

test('waits for its scheduler, alive but not ready, until it is told to stop', async () => {
  const giveUp = new AbortController();
  const starting = start('one', { scheduler: '127.0.0.1:1' }, giveUp.signal);
  giveUp.abort(new Error('enough'));
  await expect(starting).rejects.toThrow('enough');
  await start('one');
});

test('goes on waiting when the leader of the scheduler is lost before the store has registered', async () => {
  const host = new SchedulerHost({ logger, maxRequestBytes: 65_536, nowMs: () => 0, observe: () => {} });
  // The process names a leader, and is unavailable for every other call. A member's refusal would mean an election, which the node awaits for 50 s.
  const answer = () => Promise.reject(new RequestError('unavailable', 'lost'));
  const { path } = schedulerpb.Scheduler.getMembers;
  const services = host.services.map(({ methods }) => ({
    methods: methods.map((served) =>
      served.type === 'unary' && served.method.path !== path ? { ...served, answer } : served,
    ),
  }));
  const server = await startGrpcServer({ services, listen: ':0', config: testServerConfig, runtime });
  onTestFinished(async () => void (await server.close()));
  const leader = schedulerpb.Member.create({ memberId: 1, clientUrls: [`http://127.0.0.1:${server.address.port}`] });
  host.askElsewhere = async () => ({ clusterId: 7, members: [leader], leader });
  const giveUp = new AbortController();
  const starting = start('waiting', { scheduler: `127.0.0.1:${server.address.port}` }, giveUp.signal);
  const isWaiting = () => logger.messages('warn').includes('the store waits for a leader of the scheduler');
  await Promise.race([starting, until(isWaiting)]);
  giveUp.abort(new Error('enough'));
  await expect(starting).rejects.toThrow('enough');
});

test('a new cluster begins with a snapshot of etcd, and one that has data takes none', async () => {
  const call = async (node: StorageNode, path: string, body = {}): Promise<string[]> => {
    const url = `http://${node.addresses.grpc}/v3/${path}`;
    const response = await fetch(url, { method: 'POST', body: JSON.stringify(body) });
    return (await response.text()).trim().split('\n');
  };
  const startHealthy = async (name: string, config?: Partial<StorageNodeConfig>): Promise<StorageNode> => {
    const node = await start(name, config);
    await until(async () => (await fetch(`http://${node.addresses.grpc}/health`)).ok);
    return node;
  };
  const source = await startHealthy('source');
  const [key, value] = ['a2V5', 'dmFsdWU='];
  await call(source, 'kv/put', { key, value });
  const blobs = (await call(source, 'maintenance/snapshot')).map((line) => JSON.parse(line).result.blob);
  const etcdSnapshot = join(directory, 'snapshot.db');
  await writeFile(etcdSnapshot, Buffer.concat(blobs.map((blob) => Buffer.from(blob, 'base64'))));
  const target = await startHealthy('target', { etcdSnapshot });
  const [answer = ''] = await call(target, 'kv/range', { key });
  expect(JSON.parse(answer).kvs).toMatchObject([{ value, mod_revision: '2' }]);
  const late = { etcdSnapshot, scheduler: source.addresses.scheduler };
  await expect(start('late', late)).rejects.toMatchObject({ code: 'snapshotRefused', exitCode: 66 });
});
