import { headerOf, mergeCommand, TestCluster, type TestNode } from '@flotilla/test-harness';
import { describe, expect, it } from 'vitest';
import { awaitRegions, getKey, isTiling, leaderOfKey, putKey, regionsOn, runOnKey, splitAt } from '../split-cluster.ts';

/** Fails one disk at its `writes`-th write from now on; tells whether it has. */
function failAfter(node: TestNode, disk: 'kvDisk' | 'raftDisk', writes: number): () => boolean {
  let left = writes;
  let hasFailed = false;
  node[disk].faults = {
    write: () => {
      left -= 1;
      if (hasFailed || left >= 0) return undefined;
      hasFailed = true;
      return 'engineIo';
    },
  };
  return () => hasFailed;
}

type StartConfig = NonNullable<NonNullable<Parameters<typeof TestCluster.start>[1]>['config']>;

/** Two regions of three replicas, both led. */
async function startWithTwoRegions(seed: number, config: StartConfig = {}): Promise<TestCluster> {
  const cluster = await TestCluster.start(3, { seed, config });
  for (const key of ['a', 'z']) await putKey(cluster, key, '1');
  await splitAt(cluster, 'm');
  await awaitRegions(cluster, 2);
  await cluster.until('both are led', () => ['a', 'z'].every((key) => leaderOfKey(cluster, key) !== undefined));
  return cluster;
}

const roles = {
  'the leader of the region': (cluster: TestCluster) => leaderOfKey(cluster, 'z')!.node,
  'the leader of the neighbour': (cluster: TestCluster) => leaderOfKey(cluster, 'a')!.node,
  'another store': (cluster: TestCluster) =>
    cluster.nodes.find((node) => !['a', 'z'].some((key) => leaderOfKey(cluster, key)?.node === node)) ??
    cluster.nodes[0]!,
};

describe('a crash while regions merge', () => {
  for (const disk of ['kvDisk', 'raftDisk'] as const) {
    for (const [role, nodeOf] of Object.entries(roles)) {
      it(`leaves two regions or one, whichever write of the ${disk} of ${role} it comes at`, async () => {
        for (let writes = 0; writes < 8; writes += 1) {
          const cluster = await startWithTwoRegions(writes + 1);
          const node = nodeOf(cluster);
          const { node: leader, region } = leaderOfKey(cluster, 'z')!;
          const target = leaderOfKey(cluster, 'a')!.region;
          const hasFailed = failAfter(node, disk, writes);
          void leader.store!.execute(mergeCommand(headerOf(region), target)).catch(() => undefined);
          await cluster.world.runUntil(hasFailed, 1_000);
          node[disk].faults = {};
          cluster.crash(node, { keepsPageCache: writes % 2 === 0 });
          await cluster.world.advance(writes * 300);
          await cluster.restart(node);
          expect(isTiling(regionsOn(node))).toBe(true);
          for (const key of ['b', 'y']) await putKey(cluster, key, '2');
          for (const key of ['b', 'y'])
            await cluster.until(`${key} is there`, () => cluster.valueOn(node, key) === '2');
          for (const key of ['a', 'z']) expect(await getKey(cluster, key)).toBe('1');
          const count = regionsOn(leaderOfKey(cluster, 'a')!.node).length;
          await awaitRegions(cluster, count);
          expect(cluster.nodes.map(({ fatal }) => fatal?.code).filter((code) => code === 'corrupted')).toEqual([]);
          await cluster.close();
        }
      });
    }
  }
});

describe('a store that the neighbour leaves before it has heard of the merge', () => {
  it('gives up what it has of the region that was merged', async () => {
    let found = 0;
    for (let seed = 1; seed <= 20 && found < 2; seed += 1) {
      const cluster = await startWithTwoRegions(seed);
      const fourth = await cluster.addNode();
      await runOnKey(cluster, 'z', ({ node, region }) =>
        node.store!.execute(mergeCommand(headerOf(region), leaderOfKey(cluster, 'a')!.region)),
      );
      await cluster.until('a store has merged', () => cluster.nodes.some((node) => regionsOn(node).length === 1));
      const late = cluster.nodes.find((node) => regionsOn(node).length === 2);
      if (late !== undefined) {
        found += 1;
        const others = cluster.nodes.filter((node) => node !== late).map(({ storeId }) => storeId);
        cluster.network.partition([others]);
        await putKey(cluster, 'z', '2');
        const merged = leaderOfKey(cluster, 'z')!.region;
        await cluster.until('the scheduler knows', () => cluster.scheduler.regions().length === 1);
        cluster.scheduler.addPeer(merged.id, { id: cluster.scheduler.allocId(), storeId: fourth.storeId, role: 0 });
        await cluster.until('the fourth is a member', () => cluster.scheduler.isSettled(merged.id));
        cluster.scheduler.removePeer(merged.id, merged.peers.find(({ storeId }) => storeId === late.storeId)!);
        await cluster.until('the late store is no member', () => cluster.scheduler.isSettled(merged.id));
        cluster.network.heal();
        await cluster.until('the late store has nothing', () => regionsOn(late).length === 0, 120_000);
        await cluster.until('nor any data', () => cluster.valueOn(late, 'z') === undefined);
        expect(await getKey(cluster, 'z')).toBe('2');
      }
      await cluster.close();
    }
    expect(found).toBe(2);
  });
});

describe('a store that a raft snapshot takes past the merge and past a split', () => {
  it('gives up what it has of the region that was merged, and takes in the region that has the range', async () => {
    let found = 0;
    for (let seed = 1; seed <= 40 && found < 2; seed += 1) {
      const cluster = await startWithTwoRegions(seed, { logGcThreshold: 5, logGcMaxEntries: 10 });
      const leaders = ['a', 'z'].map((key) => leaderOfKey(cluster, key)!.node);
      const late = cluster.nodes.find((node) => !leaders.includes(node)) ?? cluster.nodes[0]!;
      const others = cluster.nodes.filter((node) => node !== late);
      const { id } = leaderOfKey(cluster, 'a')!.region;
      await runOnKey(cluster, 'z', ({ node, region }) =>
        node.store!.execute(mergeCommand(headerOf(region), leaderOfKey(cluster, 'a')!.region)),
      );
      // Between the store's word that it is ready and the merge itself: a matter of a millisecond, which some seeds hit.
      await cluster.world.advance(seed % 8);
      cluster.network.partition([others.map(({ storeId }) => storeId)]);
      const { lastIndex } = cluster.statusOf(late, id)!;
      const isMerged = () => others.every((node) => regionsOn(node).length === 1);
      await cluster.world.runUntil(isMerged, 3_000);
      const mergedAt = leaderOfKey(cluster, 'a')!;
      if (isMerged() && lastIndex < cluster.statusOf(mergedAt.node, id)!.lastIndex) {
        found += 1;
        await putKey(cluster, 'z', '2');
        await splitAt(cluster, 'm');
        const firstIndex = () => cluster.statusOf(leaderOfKey(cluster, 'a')!.node, id)!.firstIndex;
        for (let put = 0; put < 200 && firstIndex() <= lastIndex + 1; put += 1) await putKey(cluster, 'a', '2');
        expect(firstIndex()).toBeGreaterThan(lastIndex + 1);
        cluster.network.heal();
        await cluster.until('the late store has the range', () => cluster.valueOn(late, 'z') === '2', 120_000);
        await cluster.until('its regions hold every key once', () => isTiling(regionsOn(late)));
      }
      await cluster.close();
    }
    expect(found).toBe(2);
  });
});
