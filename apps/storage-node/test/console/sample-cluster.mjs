// A scheduler and three storage nodes with regions, data and some traffic, for whoever looks at the console.
import { spawn } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createRawClient } from '@flotilla/client';
import { coordinatorOver } from '@flotilla/coordination';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { GrpcSchedulerClient } from '@flotilla/scheduler-client';
import { createTransactionClient } from '@flotilla/transaction';
import { findFreePorts } from '../../../../packages/test-harness/dist/processes/free-ports.js';
import { until } from '../../../discovery/test/sample-registry.mjs';

const binOf = (app) => fileURLToPath(new URL(`../../../${app}`, import.meta.url));
const schedulerBin = binOf('scheduler/bin/flotilla-scheduler.js');
const nodeBin = binOf('storage-node/bin/flotilla-node.js');

/** Starts the cluster; resolves when every node is ready and every region has its replicas. */
export async function startSampleCluster({
  stores = 3,
  regionBytes = 64 * 1024,
  isSchedulerInside = false,
  optionsOfNode = () => ({}),
} = {}) {
  const directory = await mkdtemp(join(tmpdir(), 'flotilla-console-'));
  const ports = await findFreePorts(2 + 2 * stores);
  const addresses = ports.map((port) => `127.0.0.1:${port}`);
  const [scheduler, schedulerHttp] = isSchedulerInside ? addresses.slice(2) : addresses;
  const founders = [2, 4, 6].map((at) => addresses[at]).join();
  const run = (bin, options) => {
    const args = Object.entries({ 'log-level': 'error', 'log-format': 'json', ...options }).flatMap(([name, value]) => {
      return [`--${name}`, String(value)];
    });
    return spawn(process.execPath, [bin, ...args], { stdio: ['ignore', 'ignore', 'inherit'] });
  };
  const children = [
    isSchedulerInside
      ? undefined
      : run(schedulerBin, { 'data-dir': join(directory, 'scheduler'), listen: scheduler, http: schedulerHttp }),
  ];
  const startNode = (number) => {
    children[number] = run(nodeBin, {
      'data-dir': join(directory, `node-${number}`),
      listen: addresses[2 * number],
      http: addresses[2 * number + 1],
      ...(isSchedulerInside ? { join: founders } : { scheduler }),
      'region-max-bytes': regionBytes,
      'region-split-bytes': Math.ceil(regionBytes * 0.6),
      'split-check-interval-ms': 500,
      'region-heartbeat-interval-ms': 500,
      'store-heartbeat-interval-ms': 500,
      ...optionsOfNode(number),
    });
  };
  const numbers = Array.from({ length: stores }, (_, index) => index + 1);
  for (const number of numbers) startNode(number);
  const urls = numbers.map((number) => `http://${addresses[2 * number + 1]}`);
  const stop = async () => {
    await Promise.all(children.filter(Boolean).map(endOf));
    await rm(directory, { recursive: true, force: true });
  };
  try {
    for (const url of urls) await until(async () => (await fetch(`${url}/readyz`)).ok);
    await until(async () =>
      (await (await fetch(`${urls[0]}/api/glance`)).json()).stores.every(
        ({ regions }) => isSchedulerInside || regions >= 2,
      ),
    );
  } catch (error) {
    await stop();
    throw error;
  }
  return { scheduler, urls, children, startNode, stop };
}

/** A client of the cluster, with what closes it. */
export async function connectSample({ scheduler }) {
  const runtime = createSystemRuntime({ logger: silentLogger });
  const schedulerClient = await GrpcSchedulerClient.connect({ endpoints: [scheduler], runtime });
  const client = createRawClient({ schedulerClient, runtime });
  const db = createTransactionClient({ schedulerClient, runtime });
  return {
    scheduler,
    client,
    db,
    runtime,
    schedulerClient,
    close: async () => {
      await db.close();
      await client.close();
      await schedulerClient.close();
    },
  };
}

/** Writes and reads without end, as a shop does: some ranges more than others, and not always the same; returns what stops it. */
export function startSampleTraffic(client, perSecond = 200) {
  const kinds = ['cart', 'customer', 'order', 'product', 'session', 'stock'];
  const startMs = performance.now();
  const keyOf = (kind, index) => Buffer.from(`${kind}/${String(index % 5_000).padStart(6, '0')}`);
  let isOver = false;
  let number = 0;
  const key = () => {
    number += 1;
    const minutes = (performance.now() - startMs) / 60_000;
    // A job walks through the products in ten minutes, and in every third minute there are many new carts.
    if (number % 3 === 0) return keyOf('product', Math.floor(500 * minutes) + (number % 60));
    if (number % 3 === 1 && Math.floor(minutes) % 3 === 1) return keyOf('cart', 3_000 + (number % 500));
    return keyOf(kinds[((number * number) % 7) % kinds.length], number * 7919);
  };
  const running = (async () => {
    while (!isOver) {
      const round = Array.from({ length: perSecond / 10 }, async (_, index) => {
        if (index % 3 === 0) await client.get(key());
        else await client.put(key(), Buffer.from(JSON.stringify({ number, note: 'x'.repeat(200) })));
      });
      await Promise.allSettled([...round, new Promise((resolve) => setTimeout(resolve, 100))]);
    }
  })();
  return async () => {
    isOver = true;
    await running;
  };
}

function endOf(child) {
  return new Promise((resolve) => {
    if (child.exitCode !== null || child.signalCode !== null) resolve();
    child.once('exit', resolve).kill('SIGTERM');
  });
}

/** Has some applications coordinate: a lock with two who wait for it, an election, services, and a value with a history. */
export async function startSampleCoordination({ runtime, schedulerClient, scheduler }) {
  const coordinator = coordinatorOver({ runtime, schedulerClient, schedulers: [scheduler] });
  const locks = coordinator.lock();
  await locks.acquire('nightly-report', { owner: 'report-1' });
  const waiting = ['report-2', 'report-3'].map((owner) => locks.acquire('nightly-report', { owner }).catch(() => {}));
  await coordinator.election('primary').campaign('mailer-7');
  const registry = coordinator.serviceRegistry();
  for (const [name, instanceId, address, health] of [
    ['cart', 'cart-1', '10.0.0.11:9000', 'healthy'],
    ['cart', 'cart-2', '10.0.0.12:9000', 'healthy'],
    ['search', 'search-1', '10.0.0.21:9000', 'unhealthy'],
  ]) {
    await registry.register({ name, instanceId, address, health, metadata: { zone: 'east' } });
  }
  const config = coordinator.configCenter();
  for (const [limit, author] of [
    [100, 'ada'],
    [150, 'grace'],
  ]) {
    const value = JSON.stringify({ requestsPerSecond: limit, burst: 20 }, undefined, 2);
    await config.set('shop/limits', value, { author, comment: `allow ${limit}` });
  }
  const stop = async () => {
    await coordinator.close();
    await Promise.all(waiting);
  };
  return { coordinator, stop };
}
