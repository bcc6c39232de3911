import { TestCluster, type TestNode } from '@flotilla/test-harness';
import { expect, test } from 'vitest';
import { handOver } from '../src/hand-over.ts';

/** Hands a simulated node's regions over, and tells how long that has taken. */
async function handOverMs(cluster: TestCluster, { store }: TestNode, timeoutMs = 5_000): Promise<number> {
  const beganMs = cluster.world.nowMs;
  const duties = { store: store!, host: { member: undefined }, archive: { finish: async () => {} } };
  await cluster.run(handOver(duties, cluster.world.createRuntime(`stop at ${beganMs}`), timeoutMs));
  return cluster.world.nowMs - beganMs;
}

test('a node that has handed a region over redirects its callers for a while, and one that has led nothing stops at once', async () => {
  await using cluster = await TestCluster.start(3);
  const leader = await cluster.awaitLeader();
  expect(await handOverMs(cluster, cluster.nodes.find((node) => node !== leader)!)).toBe(0);
  const tookMs = await handOverMs(cluster, leader);
  expect(await cluster.awaitLeader()).not.toBe(leader);
  expect(tookMs).toBeGreaterThanOrEqual(400);
  expect(tookMs).toBeLessThan(600);
});

test('the redirecting ends with the time for the shutdown, and a sole node has nobody to redirect to', async () => {
  await using three = await TestCluster.start(3);
  expect(await handOverMs(three, await three.awaitLeader(), 300)).toBe(300);
  await using one = await TestCluster.start(1);
  expect(await handOverMs(one, await one.awaitLeader())).toBe(0);
});
