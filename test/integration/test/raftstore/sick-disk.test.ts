import { raft_serverpb } from '@flotilla/protocol';
import type { RaftStoreConfig } from '@flotilla/raftstore';
import {
  type DiskDelay,
  errorOf,
  getCommand,
  headerOf,
  putCommand,
  slowDisks,
  TestCluster,
  type TestNode,
  transferLeaderCommand,
} from '@flotilla/test-harness';
import { expect, it } from 'vitest';

const { DiskPart } = raft_serverpb;
const hangs = { ms: Number.POSITIVE_INFINITY };

/** A cluster with the default timing. */
async function start(size = 3, config: Partial<RaftStoreConfig> = {}) {
  const timing = { tickIntervalMs: 100, diskStallMs: 1_000, regionHeartbeatIntervalMs: 300, logGcIntervalMs: 10_000 };
  const cluster = await TestCluster.start(size, { config: { ...timing, ...config }, syncMs: { min: 1, max: 2 } });
  await cluster.put('first', 'value');
  const leader = await cluster.awaitLeader();
  const [follower = leader, other = leader] = cluster.nodes.filter((node) => node !== leader);
  const slow = (node: TestNode, delay: DiskDelay = hangs, disks = [node.raftDisk, node.kvDisk]) =>
    slowDisks(disks, delay, cluster.clock.timers);
  const put = (value = 'value') => leader.store!.execute(putCommand(headerOf(cluster.region), 'key', value));
  const untilSick = (node: TestNode) => cluster.poll('the store is sick', () => isSick(node), 3_000, 100);
  return { cluster, follower, leader, other, put, slow, untilSick };
}

const troubleOf = ({ store }: TestNode) => store?.diskTrouble?.();
const isSick = (node: TestNode): boolean => troubleOf(node)?.hasQuickerPeers === true;

it('a leader whose disk hangs hands over, lets its caller go, and returns by itself', async () => {
  const { cluster, leader, put, slow } = await start();
  const heal = slow(leader);
  expect(errorOf(await cluster.run(put(), 2_000))?.outcomeUnknown).toBeDefined();
  expect(cluster.leader()).not.toBe(leader);
  expect(await cluster.get('key')).toBe('value');
  expect(troubleOf(leader)).toMatchObject({ part: DiskPart.Log, hasQuickerPeers: true });
  expect(leader.store?.metrics()).toMatchObject({ diskSick: 1, diskSicknesses: 1 });
  heal();
  await cluster.poll('the store is well', () => !isSick(leader), 5_000, 100);
  await cluster.orders.transferLeader(cluster.region.id, leader);
  expect(cluster.leader()).toBe(leader);
});

it('a leader whose reads hang hands over', async () => {
  const { cluster, leader, slow, untilSick } = await start();
  slow(leader, { ...hangs, of: 'read' }, [leader.kvDisk]);
  void leader.kvEngine.scan({ start: Uint8Array.of(0) });
  await untilSick(leader);
  await cluster.sleep(200);
  expect(troubleOf(leader)?.part).toBe(DiskPart.Data);
  expect(cluster.leader()).not.toBe(leader);
});

it('a leader whose apply hangs lets the callers go that wait behind it', async () => {
  const { cluster, leader, put, slow } = await start(3, { maxApplyQueueBytes: 1_000 });
  slow(leader, hangs, [leader.kvDisk]);
  await cluster.sleep(600);
  await cluster.run(put('x'.repeat(2_000)));
  expect(errorOf(await cluster.run(put(), 3_000))?.outcomeUnknown).toBeDefined();
});

it('a sick follower is given no leadership and no reads, tells the scheduler, and loses elections', async () => {
  const { cluster, follower, leader, other, put, slow, untilSick } = await start(5);
  slow(follower);
  await cluster.run(put());
  await untilSick(follower);
  await cluster.sleep(100);
  const peer = cluster.orders.peerOn(cluster.region.id, follower);
  const transfer = await cluster.execute(leader, transferLeaderCommand(headerOf(cluster.region), peer));
  expect(errorOf(transfer)?.serverIsBusy?.reason).toMatch('on a disk that hangs');
  const read = await cluster.execute(follower, getCommand({ ...headerOf(cluster.region), replicaRead: true }, 'key'));
  expect(errorOf(read)?.notLeader?.leader?.storeId).toBe(leader.storeId);
  expect(cluster.scheduler.storeStats(follower.storeId)?.isBusy).toBe(true);
  const campaigns = follower.store?.metrics().campaigns;
  cluster.crash(leader);
  follower.store?.suspect(leader.storeId);
  await cluster.awaitLeader(leader);
  expect(follower.store?.metrics().campaigns).toBe(campaigns);
  expect(isSick(other)).toBe(false);
});

it('what waits behind a log that hangs is bounded, and the store still answers', async () => {
  const { cluster, follower, put, slow, untilSick } = await start(3, { maxPendingLogBytes: 1_000 });
  slow(follower);
  for (let number = 0; number < 3; number += 1) await cluster.run(put('x'.repeat(1_000)));
  await untilSick(follower);
  for (let number = 0; number < 20; number += 1) await cluster.run(put('x'.repeat(1_000)));
  const read = follower.store!.execute(getCommand(headerOf(cluster.region), 'key'));
  expect(errorOf(await cluster.run(read, 100))?.notLeader).toBeDefined();
  expect(follower.store?.metrics().pendingLogBytes).toBeLessThan(3_000);
});

it('a region that hibernates is handed over too', async () => {
  const { cluster, leader, slow, untilSick } = await start(3, { hibernateAfterMs: 500 });
  await cluster.poll('the region sleeps', () => leader.store?.metrics().hibernatingPeers === 1, 10_000, 100);
  slow(leader);
  await untilSick(leader);
  await cluster.sleep(300);
  expect(cluster.leader()).not.toBe(leader);
});

it('a leader stays, and serves reads, where an election would need its vote', async () => {
  const { cluster, follower, leader, put, slow, untilSick } = await start();
  cluster.crash(follower);
  await cluster.sleep(1_200);
  slow(leader);
  void put();
  await untilSick(leader);
  await cluster.sleep(1_000);
  expect(cluster.leader()).toBe(leader);
  expect(await cluster.get('first')).toBe('value');
});

it('a pause in the middle of a write is not taken for a sick disk', async () => {
  const { cluster, follower, put } = await start();
  void put();
  await cluster.until('the follower writes', () => follower.raftDisk.unsyncedCount > 0);
  cluster.pause(follower);
  await cluster.sleep(3_000);
  cluster.resume(follower);
  await cluster.sleep(1_500);
  expect(follower.store?.metrics().diskSicknesses).toBe(0);
});

it.each([1, 3])('where all of %d disks hang, the leader stays, and the hang is reported in the end', async (size) => {
  const { cluster, leader, put, slow } = await start(size);
  const heals = cluster.nodes.map((node) => slow(node));
  const written = put();
  await cluster.sleep(9_000);
  expect(troubleOf(leader)).toBeUndefined();
  await cluster.sleep(1_500);
  expect(troubleOf(leader)).toMatchObject({ hasQuickerPeers: false });
  for (const heal of heals) heal();
  await cluster.run(written);
  await cluster.sleep(1_000);
  expect(cluster.leader()).toBe(leader);
  expect(cluster.nodes.map(({ store }) => store?.metrics().diskSicknesses)).toEqual(Array(size).fill(0));
  expect(troubleOf(leader)).toBeUndefined();
});

it('a neighbour whose disk has only begun to hang does not pass for quick', async () => {
  const { cluster, follower, leader, put, slow } = await start();
  slow(leader);
  void put();
  await cluster.sleep(50);
  for (const node of cluster.nodes) if (node !== leader) slow(node);
  // Only the follower's first answer arrives, as from a process that is starved afterwards.
  let answers = 0;
  cluster.network.filter = ({ extra }, from) => {
    if (from !== follower.storeId || extra?.disk?.paceMs === undefined) return true;
    answers += 1;
    return answers === 1;
  };
  await cluster.sleep(3_000);
  expect(answers).toBeGreaterThan(1);
  expect(leader.store?.metrics().diskSicknesses).toBe(0);
});

it('a disk that relapses has to be well for longer each time', async () => {
  const { cluster, follower, put, slow, untilSick } = await start();
  const absencesMs: number[] = [];
  for (let round = 0; round < 2; round += 1) {
    const heal = slow(follower);
    await cluster.run(put());
    await untilSick(follower);
    heal();
    const healedAtMs = cluster.world.nowMs;
    await cluster.poll('the store is well', () => !isSick(follower), 20_000, 100);
    absencesMs.push(cluster.world.nowMs - healedAtMs);
  }
  expect(absencesMs[1]! - absencesMs[0]!).toBeGreaterThan(2_000);
});
