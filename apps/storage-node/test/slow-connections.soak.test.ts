import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createRawClient } from '@flotilla/client';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { GrpcSchedulerClient } from '@flotilla/scheduler-client';
import { expect, onTestFinished, test } from 'vitest';
import { findFreePorts } from '../../../packages/test-harness/src/processes/free-ports.ts';
import { waitUntil } from '../../../packages/test-harness/src/processes/wait-until.ts';
import { queueBefore } from '../../../packages/test-harness/test/queue-before.ts';
import { defaultStorageNodeConfig } from '../src/config.ts';
import { startStorageNode } from '../src/start-storage-node.ts';

/** Longer than every caller waits for one attempt. */
const queuedMs = 3_500;

test('three nodes that are slow to take connections found a cluster, replicate it and serve a client', {
  timeout: 600_000,
}, async () => {
  const runtime = createSystemRuntime({ logger: silentLogger });
  const root = await mkdtemp(join(tmpdir(), 'flotilla-slow-'));
  const [inner, outer] = await Promise.all([findFreePorts(3), findFreePorts(3)]);
  const endpoints = await Promise.all(outer.map((port, at) => queueBefore(inner[at]!, queuedMs, port)));
  const ending = new AbortController();
  const starts = endpoints.map((advertise, at) => {
    const own = { advertise, dataDir: join(root, `node-${at}`), listen: `127.0.0.1:${inner[at]}` };
    const config = { ...defaultStorageNodeConfig, ...own, join: endpoints.join(), shutdownTimeoutMs: 0 };
    return startStorageNode(config, runtime, { signal: ending.signal, withoutHttp: true });
  });
  onTestFinished(async () => {
    ending.abort();
    await Promise.allSettled(starts.map(async (start) => (await start).close()));
    await rm(root, { recursive: true, force: true });
  });
  const nodes = await Promise.all(starts);
  const schedulerClient = await GrpcSchedulerClient.connect({
    endpoints,
    runtime,
    config: { connectTimeoutMs: 90_000 },
  });
  onTestFinished(() => schedulerClient.close());
  const client = createRawClient({ schedulerClient, runtime, config: { requestTimeoutMs: 90_000 } });
  onTestFinished(() => client.close());
  await client.put(Buffer.from('ship'), Buffer.from('Endurance'));
  await waitUntil(
    'ready nodes',
    async () => (await Promise.all(nodes.map((node) => node.readiness()))).every(({ isReady }) => isReady),
    200_000,
  );
  expect(Buffer.from((await client.get(Buffer.from('ship')))!).toString()).toBe('Endurance');
});
