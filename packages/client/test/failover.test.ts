import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { describe, expect, it } from 'vitest';
import type { RawClient, RawClientConfig } from '../src/index.ts';
import type { FakeCluster } from './fake-cluster.ts';
import { bytes, collect, startTestCluster } from './test-client.ts';

/** A client that has met the region while store 1 had its only replica. Since then stores 2 and 3 have got replicas, and 2 leads. */
async function startGrownCluster(config: Partial<RawClientConfig> = {}) {
  const { client, cluster } = await startTestCluster(config);
  cluster.placeOn(1);
  await client.put(bytes('a'), bytes('1'));
  cluster.placeOn(2, 3, 1);
  return { client, cluster };
}

const regionLookups = (cluster: FakeCluster): number => cluster.lookups.filter((what) => what === 'regions').length;

const calls: Record<string, (client: RawClient) => Promise<unknown>> = {
  get: async (client) => expect(await client.get(bytes('a'))).toEqual(bytes('1')),
  scan: async (client) => expect(await collect(client.scan({}))).toHaveLength(1),
  put: (client) => client.put(bytes('a'), bytes('2')),
  putMany: (client) => client.putMany([{ key: bytes('a'), value: bytes('2') }]),
};

describe('a client that met a region with one replica', () => {
  it.each(Object.entries(calls))('finds the other replicas for %s when that store is dead', async (_name, call) => {
    const { client, cluster } = await startGrownCluster({ retryUnknownWrites: true });
    cluster.killStore(1);
    await call(client);
    expect(cluster.arrivals.at(-1)).toMatch(/^2:/);
  });

  it('finds them when that store hangs', async () => {
    const { client, cluster } = await startGrownCluster();
    cluster.misbehave = (storeId) => (storeId === 1 ? { type: 'hang' } : undefined);
    await expect(client.put(bytes('a'), bytes('2'), { timeoutMs: 50 })).rejects.toThrow();
    await client.put(bytes('a'), bytes('3'));
    expect(cluster.arrivals.at(-1)).toBe('2:put');
  });

  it.each([
    ['knows no leader', { notLeader: { regionId: 1, leader: undefined } }],
    ['has given its address to another store', { storeNotMatch: { requestStoreId: 1, actualStoreId: 9 } }],
  ])('finds them when that store %s', async (_name, error) => {
    const { client, cluster } = await startGrownCluster();
    cluster.misbehave = (storeId) => (storeId === 1 ? { type: 'refuse', error } : undefined);
    await client.put(bytes('a'), bytes('2'));
    expect(cluster.arrivals.at(-1)).toBe('2:put');
  });
});

describe('reloading regions', () => {
  it.each(['isSchedulerDown', 'isSchedulerSilent'] as const)(
    'keeps the known replicas in use when %s',
    async (fault) => {
      const { client, cluster } = await startTestCluster({ connectTimeoutMs: 200 });
      for (const storeId of [1, 2, 3]) {
        cluster.moveLeader(1, storeId);
        await client.put(bytes('a'), bytes('1'));
      }
      cluster[fault] = true;
      cluster.placeOn(1, 2);
      await client.put(bytes('a'), bytes('2'));
      cluster.killStore(1);
      cluster.moveLeader(1, 2);
      expect(await client.get(bytes('a'))).toEqual(bytes('2'));
    },
  );

  it('asks the scheduler once for many calls that fail again and again', async () => {
    const system = createSystemRuntime({ logger: silentLogger, seed: 1 });
    const clock = { ...system.clock, monotonicMs: () => 0, wallMs: () => system.clock.wallMs() };
    const { client, cluster } = await startTestCluster({ maxAttempts: 4 }, { ...system, clock });
    cluster.split(bytes('m'));
    await client.put(bytes('a'), bytes('1'));
    for (const regionId of [1, 2]) cluster.moveLeader(regionId, undefined);
    const keys = Array.from({ length: 40 }, (_, number) => bytes(number % 2 === 0 ? 'a' : 'x'));
    await expect(client.put(bytes('a'), bytes('2'))).rejects.toMatchObject({ code: 'regionError' });
    await Promise.allSettled(keys.map((key) => client.put(key, key)));
    expect(regionLookups(cluster)).toBe(2);
  });
});
