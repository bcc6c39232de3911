// A replica that was away has the leader's log long before it has applied that log. As a leader it would serve only then.
import { eraftpb } from '@flotilla/protocol';
import { TestCluster } from '@flotilla/test-harness';
import { expect, test } from 'vitest';

const { MsgPreVote } = eraftpb.MessageType;
const config = { tickIntervalMs: 100, electionTicks: 10, heartbeatTicks: 2, diskStallMs: 0 };
const backlogMs = 10_000;

/** Three stores, of which the first `count` followers apply nothing for `backlogMs`. */
async function startWithBacklog(count: number, seed = 1) {
  const cluster = await TestCluster.start(3, {
    seed,
    config: { ...config, maxTransferLagEntries: 5, maxApplyQueueBytes: 4_096 },
  });
  const leader = await cluster.awaitLeader();
  const followers = cluster.nodes.filter((node) => node !== leader);
  const caughtUp = cluster.clock.timers.sleep(backlogMs);
  for (const { kvEngine } of followers.slice(0, count)) {
    const write = kvEngine.write.bind(kvEngine);
    kvEngine.write = (...args) => caughtUp.then(() => write(...args));
  }
  for (let number = 0; number < 20; number += 1) await cluster.put(`k${number}`, 'v'.repeat(1_000));
  await cluster.sleep(300);
  return { cluster, leader, behind: followers[0]!, other: followers[1]! };
}

test.each([1, 2, 3, 4, 5, 6])('a replica with a backlog leaves the election to another, with seed %i', async (seed) => {
  const started = await startWithBacklog(1, seed);
  await using cluster = started.cluster;
  cluster.crash(started.leader);
  expect((await cluster.awaitLeader(started.leader)).storeId).toBe(started.other.storeId);
  await cluster.sleep(backlogMs);
});

test('a replica that is elected with a backlog hands over to one without', async () => {
  const { behind, leader, other, ...started } = await startWithBacklog(1);
  await using cluster = started.cluster;
  cluster.network.filter = ({ fromPeer, message }) =>
    fromPeer?.storeId !== other.storeId || message?.msgType !== MsgPreVote;
  cluster.crash(leader);
  expect((await cluster.awaitLeader(leader)).storeId).toBe(behind.storeId);
  await cluster.sleep(1_300);
  expect(cluster.leader()?.storeId).toBe(other.storeId);
  const beganMs = cluster.world.nowMs;
  await cluster.put('after', 'v');
  expect(cluster.world.nowMs - beganMs).toBeLessThan(500);
  await cluster.sleep(backlogMs);
});

test('where every replica has a backlog, one is elected and stays', async () => {
  const started = await startWithBacklog(2);
  await using cluster = started.cluster;
  cluster.crash(started.leader);
  const elected = await cluster.awaitLeader(started.leader);
  const { term } = cluster.statusOf(elected)!;
  await cluster.sleep(backlogMs);
  expect(await cluster.get('k19')).toHaveLength(1_000);
  expect(cluster.statusOf(elected)?.term).toBe(term);
});
