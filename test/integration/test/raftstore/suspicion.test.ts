import { TestCluster } from '@flotilla/test-harness';
import { describe, expect, it, onTestFinished } from 'vitest';

const timing = { tickIntervalMs: 100, electionTicks: 10, heartbeatTicks: 1 };
/** Without a suspicion, no follower votes so soon after its leader's last heartbeat. */
const earlyMs = 800;

async function start(leaseReads: boolean) {
  const cluster = await TestCluster.start(3, { config: { ...timing, leaseReads } });
  onTestFinished(() => cluster.close());
  await cluster.put('key', 'value');
  await cluster.world.advance(2_000);
  const leader = await cluster.awaitLeader();
  return {
    cluster,
    leader,
    term: cluster.statusOf(leader)!.term,
    followers: cluster.nodes.filter((node) => node !== leader),
  };
}

describe('followers that suspect the store of their leader', () => {
  it.each([
    ['elect another one before the election timeout', false],
    ['wait all the same where the leader may hold a lease', true],
  ])('%s', async (_name, leaseReads) => {
    const { cluster, followers, leader, term } = await start(leaseReads);
    cluster.network.partition([followers.map(({ storeId }) => storeId)]);
    for (const { store } of followers) store!.suspect(leader.storeId);
    await cluster.world.advance(earlyMs);
    expect(followers.some((node) => cluster.statusOf(node)!.term > term)).toBe(!leaseReads);
  });

  it('do not put off an election that is about to begin', async () => {
    const { cluster, followers, leader, term } = await start(false);
    cluster.network.partition([followers.map(({ storeId }) => storeId)]);
    for (let tick = 0; tick < 2 * timing.electionTicks; tick += 1) {
      await cluster.world.advance(timing.tickIntervalMs);
      for (const { store } of followers) store!.suspect(leader.storeId);
    }
    expect(followers.some((node) => cluster.statusOf(node)!.term > term)).toBe(true);
  });

  it('do not depose a leader that the other follower still hears', async () => {
    const { cluster, followers, leader, term } = await start(false);
    cluster.network.cut(leader.storeId, followers[0]!.storeId);
    followers[0]!.store!.suspect(leader.storeId);
    await cluster.world.advance(5_000);
    expect(cluster.nodes.map((node) => cluster.statusOf(node)!.term)).toEqual([term, term, term]);
  });
});
