import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { expect, it, onTestFinished, vi } from 'vitest';
import { resolveTestNames } from '../../test-harness/test/moving-name.ts';
import { createRawClient, defaultRawClientConfig } from '../src/index.ts';
import { createRoutes, prepareRoutes } from '../src/routing.ts';
import { bytes, startTestCluster } from './test-client.ts';

it('reaches stores directly, whatever proxy the environment names for the internet', async () => {
  vi.stubEnv('http_proxy', 'http://127.0.0.1:1');
  onTestFinished(() => void vi.unstubAllEnvs());
  const { client } = await startTestCluster();
  await client.put(bytes('a'), bytes('1'));
  expect(await client.get(bytes('a'))).toEqual(bytes('1'));
});

it('finds a store that comes back elsewhere behind its name, while nobody answers where it was', async () => {
  let address = '127.0.0.1';
  resolveTestNames(() => address);
  // Takes connections and says nothing, as a network does where nobody is.
  const silent = createServer(() => {});
  await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    silent.close();
  });
  const { port } = silent.address() as AddressInfo;
  const { client, cluster } = await startTestCluster({ connectTimeoutMs: 100, requestTimeoutMs: 10_000 });
  cluster.killStore(1);
  cluster.addresses.set(1, `store.test:${port}`);
  const put = client.put(bytes('a'), bytes('1'));
  await once(silent, 'connection');
  await cluster.startStore(1, `127.0.0.2:${port}`);
  cluster.addresses.set(1, `store.test:${port}`);
  address = '127.0.0.2';
  await put;
  expect(await client.get(bytes('a'))).toEqual(bytes('1'));
});

it('asks for regions and addresses in one round trip, after which a first call needs no scheduler', async () => {
  const { cluster } = await startTestCluster();
  const schedulerClient = cluster.schedulerClient();
  const spies = (['getAllStores', 'scanRegions', 'getStore'] as const).map((name) => vi.spyOn(schedulerClient, name));
  const calls = () => spies.map(({ mock }) => mock.calls.length);
  const system = createSystemRuntime({ logger: silentLogger, seed: 1 });
  // The list of stores must not grow old on a slow machine.
  const runtime = { ...system, clock: { wallMs: () => 0, monotonicMs: () => 0 } };
  const config = { ...defaultRawClientConfig, attemptTimeoutMs: 60_000, connectTimeoutMs: 60_000 };
  const routes = createRoutes({ schedulerClient, runtime, config });
  onTestFinished(() => routes.close());
  prepareRoutes(routes, schedulerClient);
  expect(calls()).toEqual([1, 1, 0]);
  const client = createRawClient({ schedulerClient, runtime, config, routes });
  onTestFinished(() => client.close());
  await client.put(bytes('a'), bytes('1'));
  expect(calls()).toEqual([1, 1, 0]);
});
