import { eraftpb } from '@flotilla/protocol';
import { TestCluster } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { intercepting } from '../faulty-channels.ts';
import { clientOf } from '../text-client.ts';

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

test('the first commit of a client takes 1,000 keys in one request', async () => {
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
