import { dataKey, MemoryDisk, MemoryEngine, rangeOfKey } from '@flotilla/engine';
import { metapb } from '@flotilla/protocol';
import { LocalSchedulerClient, SchedulerCore } from '@flotilla/scheduler';
import { TestCluster, type TestNode } from '@flotilla/test-harness';
import { expect, onTestFinished, test, vi } from 'vitest';
import { putKey, regionsOn } from '../raftstore/split-cluster.ts';

const noKey = new Uint8Array(0);
const sizes = { regionMaxBytes: 3_000, regionSplitBytes: 2_000, grownRegionBytes: 20_000 };
const config = { ...sizes, logGcThreshold: 5, logGcMaxEntries: 10, regionHeartbeatIntervalMs: 500 };
const threeParts = 2 * sizes.regionSplitBytes + sizes.regionMaxBytes;
const keysOf = (count: number) => Array.from({ length: count }, (_, at) => `k${100 + at}`);

/** Writes pairs of about 200 bytes. */
async function fill(cluster: TestCluster, count: number, letter: string): Promise<void> {
  for (const key of keysOf(count)) await putKey(cluster, key, letter.repeat(190));
  await cluster.sleep(1_000);
}

/** Stores under the real scheduler, with 10 KB of data. */
async function start(stores: number, grownRegionBytes = sizes.grownRegionBytes) {
  const cluster: TestCluster = new TestCluster({
    config: { ...config, grownRegionBytes },
    connectScheduler: ({ timers }) => new LocalSchedulerClient(core, timers),
  });
  const runtime = cluster.world.createRuntime('scheduler');
  const core = await SchedulerCore.open({ engine: new MemoryEngine(new MemoryDisk()), runtime });
  onTestFinished(async () => {
    await cluster.run(core.close());
    await cluster.close();
  });
  const regions = () => core.scanRegions(noKey, noKey, 100);
  for (let count = 0; count < stores; count += 1) await cluster.addNode();
  await cluster.poll(
    'all replicas',
    () => regions()[0]?.region.peers.filter(({ role }) => role === metapb.PeerRole.Voter).length === stores,
  );
  await fill(cluster, 50, 'a');
  const followers = cluster.nodes.filter(({ storeId }) => storeId !== regions()[0]?.leader?.storeId);
  return { cluster, core, regions, followers: followers as [TestNode, TestNode] };
}

/** Waits until a node has all pairs, and returns the most bytes of snapshot files that a store has had meanwhile. */
async function catchUp(cluster: TestCluster, node: TestNode, letter: string, limitMs?: number): Promise<number> {
  const isWhole = () =>
    node.store?.metrics().damagedRanges === 0 && keysOf(50).every((key) => cluster.valueOn(node, key)?.[0] === letter);
  let largest = 0;
  const endMs = cluster.world.nowMs + (limitMs ?? 30_000);
  while (!isWhole()) {
    expect(cluster.world.nowMs).toBeLessThan(endMs);
    await cluster.sleep(50);
    for (const { snapshots } of cluster.nodes)
      largest = Math.max(
        largest,
        (await snapshots.list()).reduce((sum, { bytes }) => sum + bytes, 0),
      );
  }
  return largest;
}

/** Has a follower miss more writes than the log keeps. */
async function leaveBehind(cluster: TestCluster, node: TestNode): Promise<void> {
  await cluster.stop(node);
  for (const letter of 'bcd') await fill(cluster, 50, letter);
}

test.each([1, 3])('a region on %i stores grows, and is halved at the limit for good', async (stores) => {
  const { cluster, core, regions } = await start(stores);
  expect(regions()).toHaveLength(1);
  await cluster.run(core.control.changeSettings({ splitMergeIntervalSec: 0 }));
  await fill(cluster, 115, 'b');
  await cluster.sleep(5_000);
  expect(regions().map(({ region }) => region.regionEpoch?.version)).toEqual([2, 2]);
});

test.each([1, 3])('small regions on %i stores join once the last store lets them grow', async (stores) => {
  const { cluster, core, regions } = await start(stores, 0);
  await cluster.run(core.control.changeSettings({ splitMergeIntervalSec: 0 }));
  for (const node of cluster.nodes) {
    await cluster.sleep(2_000);
    expect(regions().length).toBeGreaterThan(3);
    await cluster.stop(node);
    node.config = sizes;
    await cluster.restart(node);
  }
  await cluster.poll('one region', () => regions().length === 1);
});

test('a fourth store has the region cut and spread', async () => {
  const { cluster, core, regions } = await start(3);
  await cluster.run(core.control.changeSettings({ tolerantSizeRatio: 1 }));
  const fourth = await cluster.addNode();
  await cluster.poll('it has replicas', () => regionsOn(fourth).length >= 2);
  for (const { approximateSize } of regions()) expect(approximateSize).toBeLessThan(sizes.regionMaxBytes);
});

test('a new member gets the region in parts', async () => {
  const { cluster } = await start(1);
  expect(await catchUp(cluster, await cluster.addNode(), 'a')).toBeLessThan(threeParts);
});

test('a follower catches up from a longer log than a small region would keep', async () => {
  const { cluster, followers, regions } = await start(3);
  await cluster.stop(followers[0]);
  await fill(cluster, 30, 'b');
  const store = await cluster.restart(followers[0]);
  await cluster.poll('it has the last write', () => cluster.valueOn(followers[0], 'k129')?.[0] === 'b');
  expect([store.metrics().snapshotsApplied, regions().length]).toEqual([0, 1]);
});

test('a follower that the log no longer reaches gets parts, which then join again', async () => {
  const { cluster, core, followers, regions } = await start(3);
  await cluster.run(core.control.changeSettings({ splitMergeIntervalSec: 0 }));
  await leaveBehind(cluster, followers[0]);
  await cluster.restart(followers[0]);
  expect(await catchUp(cluster, followers[0], 'd')).toBeLessThan(threeParts);
  await cluster.poll('one region', () => regions().length === 1);
});

test('a damaged replica is rebuilt in parts', async () => {
  const { cluster, followers } = await start(3);
  const ranges = [rangeOfKey(dataKey('default', Buffer.from('k140')))];
  await cluster.run((followers[0].kvEngine as MemoryEngine).integrity.condemn(ranges, 'a test'));
  // The part that the replica asks for takes no slot.
  expect(await catchUp(cluster, followers[0], 'a')).toBeLessThan(threeParts + sizes.regionSplitBytes);
});

test.each(['a quorum', 'ids'])('a region that cannot be cut for lack of %s is sent whole', async (lack) => {
  const { cluster, core, followers } = await start(3);
  await leaveBehind(cluster, followers[0]);
  if (lack === 'a quorum') await cluster.stop(followers[1]);
  else vi.spyOn(core, 'askSplit').mockRejectedValue(new Error('the scheduler does not answer'));
  await cluster.restart(followers[0]);
  expect(await catchUp(cluster, followers[0], 'd', 6_000)).toBeGreaterThan(10_000);
});
