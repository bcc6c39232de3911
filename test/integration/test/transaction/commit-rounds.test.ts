import { eraftpb } from '@flotilla/protocol';
import { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf, createTransactionClient } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting } from './faulty-channels.ts';
import { clientOf } from './text-client.ts';

const roundMs = 400;

test.each([
  { keys: ['a', 'b'], config: {}, rounds: 1 },
  { keys: ['a', 'm', 'z'], config: {}, rounds: 1 },
  { keys: ['a', 'm', 'z'], config: { maxAsyncCommitKeys: 2 }, rounds: 2 },
])('the caller waits for $rounds round(s) of requests with $keys and $config', async ({ config, keys, rounds }) => {
  await using cluster = await TestCluster.start(3);
  for (const bound of ['g', 's']) {
    await cluster.orders.split(clusterKeyOf(Buffer.from(bound)));
    await cluster.sleep(1_000);
  }
  const through = intercepting('', async (send) => {
    await cluster.clock.timers.sleep(roundMs);
    return send();
  });
  const startMs = cluster.world.nowMs;
  await cluster.run(
    clientOf(cluster, 'client', { through, config }).transaction(async (tx) => {
      for (const key of keys) tx.put(key, 'x');
    }),
  );
  expect(Math.floor((cluster.world.nowMs - startMs) / roundMs)).toBe(rounds);
});

test('a commit over two regions sends each follower two appends in each region, and none that only tells a commit index', async () => {
  await using cluster = await TestCluster.start(3);
  await cluster.orders.split(clusterKeyOf(Buffer.from('g')));
  const client = clientOf(cluster, 'client');
  await cluster.sleep(1_000);
  const entryCounts: number[] = [];
  cluster.network.filter = ({ message }) => {
    if (message?.msgType === eraftpb.MessageType.MsgAppend) entryCounts.push(message.entries.length);
    return true;
  };
  await cluster.run(
    client.transaction(async (tx) => {
      for (const key of ['a', 'z']) tx.put(key, 'x');
    }),
  );
  await cluster.sleep(1_000);
  expect(entryCounts).toEqual([1, 1, 1, 1, 1, 1, 1, 1]);
});

test.each([
  [4_096, 55],
  [1_024, 850],
])('one request commits %i keys of %i bytes that replace the longest short values', async (count, keyBytes) => {
  await using cluster = await TestCluster.start(1);
  let requests = 0;
  const through = intercepting('', (send) => {
    requests += 1;
    return send();
  });
  const client = clientOf(cluster, 'client', { through });
  const putAll = (value: string) =>
    cluster.run(
      client.transaction(async (tx) => {
        for (let key = 0; key < count; key += 1) tx.put(String(key).padEnd(keyBytes), value);
      }),
    );
  await putAll('x'.repeat(1_024));
  await cluster.sleep(1_000);
  requests = 0;
  await putAll('y');
  expect(requests).toBe(1);
});

test('a client sends no wider commit to a node that has gone back to release 0.4', async () => {
  await using cluster = await TestCluster.start(1);
  let mostKeys = 0;
  let connectionChanges = 0;
  const counting = intercepting('KvPrewrite', (send, _count, request) => {
    mostKeys = Math.max(mostKeys, (request as { mutations: unknown[] }).mutations.length);
    return send();
  });
  const through: typeof counting = (inner) =>
    Object.defineProperty(counting(inner), 'connectionChanges', { get: () => connectionChanges });
  const options = cluster.transactionClientOptions('client', { through });
  const client = createTransactionClient(options);
  const mostKeysOfCommit = async (): Promise<number> => {
    mostKeys = 0;
    await cluster.run(
      client.transaction(async (tx) => {
        for (let key = 0; key < 2_000; key += 1) tx.put(String(key), 'x');
      }),
    );
    await cluster.sleep(1_000);
    return mostKeys;
  };
  await mostKeysOfCommit();
  expect(await mostKeysOfCommit()).toBe(2_000);
  const stores = await cluster.run(options.schedulerClient.getAllStores());
  options.schedulerClient.getAllStores = async () =>
    stores.map((store) => ({ ...store, binaryVersion: undefined, readyVersion: undefined }));
  connectionChanges += 1;
  expect([await mostKeysOfCommit(), await mostKeysOfCommit()]).toEqual([256, 256]);
});

test('a client that has used no collection learns that the stores take 1,000 keys in one request', async () => {
  await using cluster = await TestCluster.start(1);
  let requests = 0;
  const through = intercepting('', (send) => {
    requests += 1;
    return send();
  });
  const client = clientOf(cluster, 'client', { through });
  const requestsOfCommit = async (): Promise<number> => {
    requests = 0;
    await cluster.run(
      client.transaction(async (tx) => {
        for (let key = 0; key < 1_000; key += 1) tx.put(String(key), 'x');
      }),
    );
    await cluster.sleep(1_000);
    return requests;
  };
  expect(await requestsOfCommit()).toBe(1);
});
