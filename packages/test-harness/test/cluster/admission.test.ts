import type { StoreChannels } from '@flotilla/client';
import { kvrpcpb, tinykvpb } from '@flotilla/protocol';
import { defaultAdmissionRules } from '@flotilla/server';
import { expect, it } from 'vitest';
import { TestCluster } from '../../src/index.ts';

/** One store that begins one write at a time, and takes 10 ms for each. */
async function narrowStore() {
  const writes = { ...defaultAdmissionRules.writes, least: 1, first: 1, most: 1 };
  const cluster = await TestCluster.start(1, { admissionRules: { ...defaultAdmissionRules, writes } });
  const node = await cluster.awaitLeader();
  await cluster.put('first', '');
  node.requestMs = 10;
  const connect = (name: string) => cluster.transactionClientOptions(name).channels as StoreChannels;
  const put = (channels: StoreChannels, key: string, timeoutMs?: number) => {
    const { id: regionId, peers, regionEpoch } = cluster.region;
    const context = kvrpcpb.Context.create({ regionId, regionEpoch, peer: peers[0] });
    const request = kvrpcpb.RawPutRequest.create({ context, key: Buffer.from(key), value: Buffer.from('1') });
    return channels.attempt(node.storeId, tinykvpb.TinyKv.rawPut, request, new AbortController().signal, timeoutMs);
  };
  const flood = (channels: StoreChannels) => Promise.all(Array.from({ length: 20 }, (_, at) => put(channels, `${at}`)));
  return { cluster, connect, flood, node, put };
}

it('tells a client how long its requests have waited, and lets another client pass them', async () => {
  const { cluster, connect, flood, put } = await narrowStore();
  const flooding = flood(connect('heavy'));
  await cluster.sleep(20);
  const startMs = cluster.world.nowMs;
  await cluster.run(put(connect('light'), 'light'));
  expect(cluster.world.nowMs - startMs).toBeLessThan(50);
  const waits = (await cluster.run(flooding)).map((outcome) => (outcome.type === 'answered' && outcome.waitedMs) || 0);
  expect(Math.max(...waits)).toBeGreaterThanOrEqual(180);
  await cluster.close();
});

it('drops a waiting request whose sender has given up', async () => {
  const { cluster, connect, flood, node, put } = await narrowStore();
  const channels = connect('impatient');
  const flooding = flood(channels);
  await cluster.sleep(5);
  expect(await cluster.run(put(channels, 'given up', 50))).toMatchObject({ type: 'broken' });
  await cluster.run(flooding);
  await cluster.sleep(100);
  expect([cluster.valueOn(node, '19'), cluster.valueOn(node, 'given up')]).toEqual(['1', undefined]);
  await cluster.close();
});

it('counts a store as answering only for a moment after an answer', async () => {
  const { cluster, connect, node, put } = await narrowStore();
  const channels = connect('client');
  await cluster.run(put(channels, 'a'));
  expect(channels.isAnswering?.(node.storeId)).toBe(true);
  await cluster.sleep(500);
  expect(channels.isAnswering?.(node.storeId)).toBe(false);
  await cluster.close();
});

it('keeps a store paused when its work has been paid for', async () => {
  const { cluster, connect, node, put } = await narrowStore();
  const channels = connect('client');
  await cluster.run(put(channels, 'a'));
  cluster.pause(node);
  expect(await cluster.run(put(channels, 'b', 100))).toMatchObject({ type: 'broken' });
  cluster.resume(node);
  expect(await cluster.run(put(channels, 'c', 100))).toMatchObject({ type: 'answered' });
  await cluster.close();
});
