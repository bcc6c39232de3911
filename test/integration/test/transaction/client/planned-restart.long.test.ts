import { eraftpb } from '@flotilla/protocol';
import { errorOf, headerOf, TestCluster, type TestNode, transferLeaderCommand } from '@flotilla/test-harness';
import { clusterKeyOf } from '@flotilla/transaction';
import { expect, test } from 'vitest';
import { clientOf } from '../text-client.ts';

/** The timing of a storage node, with which an election that nobody has planned takes one or two seconds. */
const config = { tickIntervalMs: 100, electionTicks: 10, heartbeatTicks: 2 };

async function start(stores: number, more = {}): Promise<TestCluster> {
  const cluster = await TestCluster.start(stores, { config: { ...config, ...more } });
  const link = { drop: 0, duplicate: 0, minDelayMs: 1, maxDelayMs: 4 };
  cluster.network.faults = link;
  cluster.network.clientFaults = link;
  return cluster;
}

/** Stops a store as its node does. */
async function stopByPlan(cluster: TestCluster, node: TestNode): Promise<void> {
  node.store!.announceStop!();
  await cluster.run(node.store!.transferLeadershipAway(new AbortController().signal));
  await cluster.stop(node);
}

async function refusalOfTransfer(cluster: TestCluster, target: TestNode): Promise<string | undefined> {
  const leader = await cluster.awaitLeader();
  const peer = cluster.orders.peerOn(cluster.region.id, target);
  const result = await cluster.execute(leader, transferLeaderCommand(headerOf(cluster.regionOn(leader)), peer));
  return errorOf(result)?.serverIsBusy?.reason;
}

test('no commit waits for half a second while each store is restarted in turn, and leaders move back', async () => {
  await using cluster = await start(3);
  const keys = ['a', 'm', 'x'];
  for (const key of keys.slice(1)) await cluster.orders.split(clusterKeyOf(Buffer.from(key)));
  const regionIds = keys.map((key) => cluster.scheduler.mustRegion(clusterKeyOf(Buffer.from(key))).id);
  let [isOver, longestMs, commits] = [false, 0, 0];
  const callers = [0, 1].map(async (caller) => {
    const db = clientOf(cluster, `caller ${caller}`);
    while (!isOver) {
      const beganMs = cluster.world.nowMs;
      await db.transaction(async (tx) => {
        for (const key of keys) tx.put(`${key}${caller}`, String(commits));
      });
      longestMs = Math.max(longestMs, cluster.world.nowMs - beganMs);
      commits += 1;
      await cluster.clock.timers.sleep(100);
    }
  });
  for (const node of cluster.nodes) {
    for (const regionId of regionIds) await cluster.orders.transferLeader(regionId, node);
    await stopByPlan(cluster, node);
    // The scheduler takes the store for alive, and for one that lacks leaders.
    for (const regionId of regionIds) cluster.scheduler.transferLeader(regionId, cluster.orders.peerOn(regionId, node));
    await cluster.sleep(1_500);
    await cluster.restart(node);
    for (const regionId of regionIds) await cluster.orders.settled(regionId);
  }
  isOver = true;
  await cluster.run(Promise.all(callers));
  expect(commits).toBeGreaterThan(40);
  expect(longestMs).toBeLessThan(500);
});

test('a store stays until its successor is elected, which may need its vote', async () => {
  await using cluster = await start(2);
  const leader = await cluster.awaitLeader();
  await cluster.run(leader.store!.transferLeadershipAway(new AbortController().signal));
  expect(cluster.statusOf(leader)?.leader?.storeId).toBe(cluster.nodes.find((node) => node !== leader)!.storeId);
});

test('a store whose successor is never elected does not wait for ever', async () => {
  await using cluster = await start(2);
  const leader = await cluster.awaitLeader();
  const { MsgRequestVoteResponse } = eraftpb.MessageType;
  cluster.network.filter = ({ message }) => message?.msgType !== MsgRequestVoteResponse;
  await cluster.run(leader.store!.transferLeadershipAway(new AbortController().signal), 1_500);
  expect(cluster.leader()).toBeUndefined();
});

test('a store that has announced its stop gets no leadership until it is back', async () => {
  await using cluster = await start(3);
  const leader = await cluster.awaitLeader();
  const follower = cluster.nodes.find((node) => node !== leader)!;
  follower.store!.announceStop!();
  await cluster.sleep(5);
  await cluster.stop(follower);
  expect(await refusalOfTransfer(cluster, follower)).toContain('a store that stops');
  await cluster.restart(follower);
  await cluster.sleep(500);
  expect(await refusalOfTransfer(cluster, follower)).toBeUndefined();
});

test('a replica gets no leadership while it has many entries yet to apply', async () => {
  await using cluster = await start(3, { maxTransferLagEntries: 5, diskStallMs: 0, maxApplyQueueBytes: 4_096 });
  const leader = await cluster.awaitLeader();
  const follower = cluster.nodes.find((node) => node !== leader)!;
  const { kvEngine } = follower;
  const write = kvEngine.write.bind(kvEngine);
  const slowUntil = cluster.clock.timers.sleep(2_000);
  kvEngine.write = (...args) => slowUntil.then(() => write(...args));
  for (let number = 0; number < 20; number += 1) await cluster.put(`k${number}`, 'v'.repeat(1_000));
  await cluster.sleep(300);
  expect(await refusalOfTransfer(cluster, follower)).toContain('yet to apply');
  await cluster.sleep(2_500);
  expect(await refusalOfTransfer(cluster, follower)).toBeUndefined();
});

test('a transaction that waits for a lock at the former leader follows the lock to the new one', async () => {
  await using cluster = await start(3);
  const holder = await cluster.run(clientOf(cluster, 'holder').begin());
  await cluster.run(holder.getForUpdate('key'));
  const waiter = await cluster.run(clientOf(cluster, 'waiter', { routing: { attemptTimeoutMs: 2_000 } }).begin());
  const waiting = waiter.getForUpdate('key').then(() => cluster.world.nowMs);
  await cluster.sleep(200);
  const leader = await cluster.awaitLeader();
  await cluster.run(leader.store!.transferLeadershipAway(new AbortController().signal));
  await cluster.run(holder.rollback());
  const releasedMs = cluster.world.nowMs;
  expect((await cluster.run(waiting)) - releasedMs).toBeLessThan(100);
  await cluster.run(waiter.rollback());
});
