import { dataKey, dataRanges } from '@flotilla/engine';
import { flotillapb, metapb } from '@flotilla/protocol';
import { defaultRaftStoreConfig, type Inconsistency, testRaftStoreConfig } from '@flotilla/raftstore';
import {
  cancelOrders,
  checkConsistency,
  errorOf,
  headerOf,
  putCommand,
  TestCluster,
  type TestNode,
} from '@flotilla/test-harness';
import { describe, expect, it } from 'vitest';

const { Matched, Mismatched } = flotillapb.RegionHashState;

/** Changes a value behind the store's back, as a defect or a failing disk would. */
async function corrupt(node: TestNode, key: string): Promise<void> {
  const batch = node.kvEngine.batch();
  batch.put(dataKey('write', Buffer.from(key)), Buffer.from('not what was written'));
  await node.kvEngine.write(batch, { sync: false });
}

function inconsistenciesOf(nodes: readonly TestNode[]): Inconsistency[] {
  const found: Inconsistency[] = [];
  for (const node of nodes) node.store!.inconsistencies.subscribe((one) => found.push(one));
  return found;
}

/** The ranges that a node records as damaged from now on. */
function condemnedOn(node: TestNode): unknown[] {
  const ranges: unknown[] = [];
  node.kvEngine.integrity!.onDamage(({ range }) => ranges.push(range));
  return ranges;
}

describe('a consistency check', () => {
  it('finds replicas equal while they are written to', async () => {
    const cluster = await TestCluster.start(3);
    const found = inconsistenciesOf(cluster.nodes);
    const leader = await cluster.awaitLeader();
    for (let round = 0; round < 5; round += 1) {
      const writes = Array.from({ length: 40 }, (_, number) =>
        leader.store!.execute(putCommand(headerOf(cluster.regionOn(leader)), `k${number}`, `${round}`)),
      );
      const hashes = await checkConsistency(cluster);
      expect([...hashes.values()].map(({ state }) => state)).toEqual([Matched, Matched, Matched]);
      const [first, ...others] = [...hashes.values()].map(({ hash }) => Buffer.from(hash).toString('hex'));
      expect(first).toHaveLength(64);
      for (const other of others) expect(other).toBe(first);
      for (const result of await cluster.run(Promise.all(writes))) expect(errorOf(result)).toBeUndefined();
    }
    expect(found).toEqual([]);
    for (const node of cluster.nodes) expect(node.store!.metrics().consistencyChecks).toBe(5);
    await cluster.close();
  });

  it.each(['follower', 'leader'])('outvotes a %s that differs, and no other replica', async (role) => {
    const cluster = await TestCluster.start(3);
    await cluster.put('k', 'v');
    const leader = await cluster.awaitLeader();
    const damaged = role === 'leader' ? leader : cluster.nodes.find((node) => node !== leader)!;
    const healthy = cluster.nodes.filter((node) => node !== damaged);
    const found = inconsistenciesOf(cluster.nodes);
    const condemned = cluster.nodes.map(condemnedOn);
    const peerId = cluster.statusOf(damaged)!.peer!.id;
    await corrupt(damaged, 'k');
    const hashes = await checkConsistency(cluster);
    for (const [node, { state }] of hashes) expect(state).toBe(node === damaged ? Mismatched : Matched);
    const { hash: expected, index } = hashes.get(healthy[0]!)!;
    expect(found).toEqual([{ regionId: cluster.region.id, peerId, index, expected, found: hashes.get(damaged)!.hash }]);
    const wholeRegion = dataRanges(cluster.region.startKey, cluster.region.endKey);
    expect(condemned).toEqual(cluster.nodes.map((node) => (node === damaged ? wholeRegion : [])));
    expect(damaged.store!.metrics().inconsistencies).toBe(1);
    expect(damaged.logger.messages('error')).toContain("a replica's data are not those of the majority of its region");
    for (const node of healthy) {
      expect(cluster.statusOf(node)!.isInconsistent).toBe(false);
      expect(node.logger.messages('error')).toEqual([]);
    }
    await cluster.close();
  });

  it('condemns neither of two replicas that differ, and lets no snapshot out until one of them is removed', async () => {
    const cluster = await TestCluster.start(2);
    await cluster.put('k', 'v');
    const leader = await cluster.awaitLeader();
    const follower = cluster.nodes.find((node) => node !== leader)!;
    await corrupt(follower, 'k');
    await checkConsistency(cluster);
    for (const node of cluster.nodes) {
      expect(node.kvEngine.integrity!.damage).toEqual([]);
      expect(node.store!.metrics().undecidedComparisons).toBe(1);
      expect(node.logger.messages('error')).toEqual([expect.stringContaining('no majority says which is right')]);
      expect(cluster.statusOf(node)!.isInconsistent).toBe(true);
    }
    const { scheduler, region } = cluster;
    const third = await cluster.addNode();
    const role = metapb.PeerRole.Learner;
    scheduler.addLearner(region.id, { id: scheduler.allocId(), storeId: third.storeId, role });
    await cluster.until('the learner is a member', () => cluster.region.peers.length === 3);
    await cluster.sleep(5_000);
    expect(cluster.valueOn(third, 'k')).toBeUndefined();
    cancelOrders(cluster);
    scheduler.removePeer(region.id, cluster.orders.peerOn(region.id, follower));
    await cluster.until('the learner has the data', () => cluster.valueOn(third, 'k') === 'v');
    expect(cluster.statusOf(leader)!.isInconsistent).toBe(false);
    await cluster.close();
  });

  it('stops the store that differs when it is configured to', async () => {
    const cluster = await TestCluster.start(3, { config: { stopOnInconsistency: true } });
    await cluster.put('k', 'v');
    const leader = await cluster.awaitLeader();
    const damaged = cluster.nodes.find((node) => node !== leader)!;
    await corrupt(damaged, 'k');
    await cluster.run(leader.store!.checkConsistency(cluster.region.id));
    await cluster.until('the store stops', () => damaged.fatal !== undefined);
    expect(damaged.fatal?.code).toBe('inconsistent');
    await cluster.put('later', '1');
    expect(leader.fatal).toBeUndefined();
    cluster.crash(damaged);
    await cluster.close();
  });

  it('is refused by a store that does not lead the region, or has none', async () => {
    const cluster = await TestCluster.start(2);
    const leader = await cluster.awaitLeader();
    const follower = cluster.nodes.find((node) => node !== leader)!;
    const refused = await cluster.run(follower.store!.checkConsistency(cluster.region.id));
    expect(refused).toMatchObject({ type: 'refused', error: { notLeader: { leader: { storeId: leader.storeId } } } });
    const unknown = await cluster.run(leader.store!.checkConsistency(77));
    expect(unknown).toMatchObject({ type: 'refused', error: { regionNotFound: { regionId: 77 } } });
    expect(leader.store!.regionHash(77)).toBeUndefined();
    await cluster.close();
  });

  it('runs by itself when an interval is configured, and else never', async () => {
    for (const [consistencyCheckIntervalMs, checks] of [
      [1_000, 5],
      [0, 0],
    ] as const) {
      const cluster = await TestCluster.start(3, { config: { consistencyCheckIntervalMs } });
      const before = cluster.nodes.map((node) => node.store!.metrics().consistencyChecks);
      await cluster.world.advance(5_000);
      for (const [number, node] of cluster.nodes.entries()) {
        expect(node.store!.metrics().consistencyChecks - before[number]!).toBe(checks);
        if (checks > 0) expect(node.store!.regionHash(cluster.region.id)?.state).toBe(Matched);
      }
      await cluster.close();
    }
    expect(testRaftStoreConfig.consistencyCheckIntervalMs).toBe(0);
  });

  it('runs by default soon after a start, also of a follower alone, and then rests', async () => {
    const { consistencyCheckIntervalMs } = defaultRaftStoreConfig;
    const cluster = await TestCluster.start(3, { config: { consistencyCheckIntervalMs, hibernateAfterMs: 500 } });
    const checks = () => cluster.nodes.map((node) => node.store!.metrics().consistencyChecks);
    await cluster.put('k', 'v');
    await cluster.sleep(120_000);
    expect(checks()).toEqual([1, 1, 1]);
    const leader = await cluster.awaitLeader();
    const follower = cluster.nodes.find((node) => node !== leader)!;
    await corrupt(follower, 'k');
    await cluster.stop(follower);
    await cluster.restart(follower);
    const condemned = condemnedOn(follower);
    await cluster.until('the follower is outvoted', () => condemned.length > 0, 30_000);
    await cluster.close();
  });

  it('leaves a region with one replica alone', async () => {
    const cluster = await TestCluster.start(1, { config: { consistencyCheckIntervalMs: 500 } });
    await cluster.sleep(5_000);
    expect(cluster.nodes[0]!.store!.metrics().consistencyChecks).toBe(0);
    await cluster.close();
  });

  it('raises no false alarm after a crash that lost some of the writes and kept others', async () => {
    const cluster = await TestCluster.start(3);
    for (let round = 0; round < 8; round += 1) {
      const leader = await cluster.awaitLeader();
      const victim = cluster.nodes.find((node) => node !== leader)!;
      for (let number = 0; number < 5; number += 1) await cluster.put(`k${number}`, `${round}`);
      await cluster.run(leader.store!.checkConsistency(cluster.region.id));
      // Writes after the check: a start that applied the check again over them would find another hash.
      for (let number = 0; number < 5; number += 1) await cluster.put(`later ${round} ${number}`, 'x');
      await cluster.until('the victim follows', () => cluster.valueOn(victim, `later ${round} 4`) === 'x');
      cluster.crash(victim, { keepsPageCache: round % 2 === 0 });
      await cluster.restart(victim);
      await cluster.put('after', `${round}`);
      await cluster.until('the victim is back', () => cluster.valueOn(victim, 'after') === `${round}`);
      expect(victim.store!.metrics().inconsistencies).toBe(0);
    }
    for (const { state } of (await checkConsistency(cluster)).values()) expect(state).toBe(Matched);
    await cluster.close();
  });

  it('does not outlive its store', async () => {
    const cluster = await TestCluster.start(1);
    const [node] = cluster.nodes;
    await cluster.put('k', 'v');
    const check = node!.store!.checkConsistency(cluster.region.id);
    await cluster.stop(node!);
    expect(['hashed', 'refused']).toContain((await cluster.run(check)).type);
  });
});
