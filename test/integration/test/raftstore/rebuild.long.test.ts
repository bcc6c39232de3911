import { dataKey, type MemoryEngine, ownRecordsRange, rangeOfKey } from '@flotilla/engine';
import { errorOf, getCommand, headerOf, putCommand, TestCluster, type TestNode } from '@flotilla/test-harness';
import { describe, expect, it, vi } from 'vitest';

const rangeOf = (key: string) => rangeOfKey(dataKey('default', Buffer.from(key)));
const integrityOf = (node: TestNode) => (node.kvEngine as MemoryEngine).integrity;
const statsOf = (node: TestNode) => node.store!.metrics();

/** Gives a key a wrong value behind the store's back, and lets the engine know. */
async function damage(node: TestNode, key: string): Promise<void> {
  const batch = node.kvEngine.batch();
  batch.put(rangeOf(key).start, Buffer.from('damaged'));
  await Promise.all([node.kvEngine.write(batch, { sync: true }), integrityOf(node).condemn([rangeOf(key)], 'a test')]);
}

async function startWithKeys(count: number, seed = 1): Promise<TestCluster> {
  const cluster = await TestCluster.start(count, { seed });
  for (const key of ['a', 'b', 'c']) await cluster.put(key, key.toUpperCase());
  await cluster.until('all have the keys', () => cluster.nodes.every((node) => cluster.valueOn(node, 'c') === 'C'));
  return cluster;
}

async function expectRebuilt(cluster: TestCluster, node: TestNode): Promise<void> {
  await cluster.until('the replica is whole', () => statsOf(node).damagedReplicas === 0);
  await cluster.put('after', 'A');
  await cluster.until('the replica follows again', () => cluster.valueOn(node, 'after') === 'A');
  expect(['a', 'b', 'c'].map((key) => cluster.valueOn(node, key))).toEqual(['A', 'B', 'C']);
  expect(statsOf(node)).toMatchObject({ damagedRanges: 0, snapshotsApplying: 0, snapshotsDamaged: 0 });
}

describe('a damaged replica', () => {
  it.each([2, 3])('that leads %i replicas hands over, and is rebuilt as the same member', async (count) => {
    const cluster = await startWithKeys(count);
    const leader = await cluster.awaitLeader();
    const { peers } = cluster.region;
    await cluster.run(damage(leader, 'b'));
    expect(statsOf(leader)).toMatchObject({ damagedRanges: 1, damagedReplicas: 1 });
    expect(await cluster.get('b')).toBe('B');
    await expectRebuilt(cluster, leader);
    expect(statsOf(leader).replicasRebuilt).toBe(1);
    expect(cluster.region.peers).toEqual(peers);
    await cluster.close();
  });

  it('is rebuilt although writes never pause', async () => {
    const cluster = await TestCluster.start(3, { syncMs: { min: 2, max: 6 } });
    for (const key of ['a', 'b', 'c']) await cluster.put(key, key.toUpperCase());
    const leader = await cluster.awaitLeader();
    const follower = cluster.nodes.find((node) => node !== leader)!;
    const writes = cluster.clock.timers.every(2, () => {
      void leader.store!.execute(putCommand(headerOf(cluster.region), 'busy', 'x'));
    });
    await cluster.sleep(50);
    await cluster.run(damage(follower, 'b'));
    await cluster.until('it is rebuilt', () => statsOf(follower).replicasRebuilt === 1, 5_000);
    writes.cancel();
    await expectRebuilt(cluster, follower);
    await cluster.close();
  });

  it.each([1, 2, 3])('keeps an acknowledged write that only a lost leader has besides, seed %i', async (seed) => {
    const cluster = await startWithKeys(3, seed);
    const leader = await cluster.awaitLeader();
    const [damaged, behind] = cluster.nodes.filter((node) => node !== leader) as [TestNode, TestNode];
    cluster.network.partition([[leader.storeId, damaged.storeId]]);
    await cluster.put('late', 'L');
    cluster.crash(leader);
    await cluster.run(damage(damaged, 'b'));
    cluster.network.heal();
    await expectRebuilt(cluster, damaged);
    expect([damaged, behind].map((node) => cluster.valueOn(node, 'late'))).toEqual(['L', 'L']);
    await cluster.close();
  });

  it('is rebuilt whenever its store crashes meanwhile', async () => {
    for (let effects = 1; effects <= 14; effects += 1) {
      const cluster = await startWithKeys(3, effects);
      const leader = await cluster.awaitLeader();
      const follower = cluster.nodes.find((node) => node !== leader)!;
      await cluster.run(damage(follower, 'b'));
      const hasStruck = cluster.strikeAt(follower, effects, 0, () => cluster.crash(follower));
      await cluster.until('it crashes or heals', () => hasStruck() || statsOf(follower).damagedReplicas === 0);
      if (!hasStruck()) cluster.crash(follower);
      await cluster.restart(follower);
      await cluster.until('the key is back', () => statsOf(follower).damagedRanges === 0);
      await cluster.until('the data are in place', () => statsOf(follower).snapshotsApplying === 0);
      expect(['a', 'b', 'c'].map((key) => cluster.valueOn(follower, key))).toEqual(['A', 'B', 'C']);
      await cluster.close();
    }
  });

  it('waits with its repair until the database has been opened again', async () => {
    const cluster = await startWithKeys(3);
    const leader = await cluster.awaitLeader();
    integrityOf(leader).findFileDamage([rangeOf('b')], 'a test');
    await cluster.awaitLeader(leader);
    await cluster.sleep(5_000);
    expect(statsOf(leader)).toMatchObject({ damagedReplicas: 1, replicasRebuilt: 0 });
    expect(leader.logger.messages('warn').join()).not.toContain('rebuilt');
    await cluster.stop(leader);
    await cluster.restart(leader);
    await expectRebuilt(cluster, leader);
    await cluster.close();
  });

  it('keeps its data and serves what is whole when all replicas are damaged', async () => {
    const cluster = await startWithKeys(3);
    await cluster.run(Promise.all(cluster.nodes.map((node) => damage(node, 'b'))));
    await cluster.sleep(10_000);
    await cluster.put('d', 'D');
    expect([await cluster.get('a'), await cluster.get('d')]).toEqual(['A', 'D']);
    await cluster.until('all follow', () => cluster.nodes.every((node) => cluster.valueOn(node, 'd') === 'D'));
    await cluster.close();
  });

  it('that is alone refuses the damaged keys by name, and serves the others', async () => {
    const cluster = await startWithKeys(1);
    const node = await cluster.awaitLeader();
    await cluster.run(damage(node, 'b'));
    const error = errorOf(await cluster.execute(node, getCommand(headerOf(cluster.region), 'b')));
    expect(error).toMatchObject({ dataDamaged: {}, message: expect.stringContaining('is damaged: a test') });
    expect(await cluster.get('a')).toBe('A');
    await cluster.close();
  });
});

it('a snapshot is not sent when its source turns out damaged after it was read', async () => {
  const cluster = await startWithKeys(1);
  const source = await cluster.awaitLeader();
  const integrity = integrityOf(source);
  const verify = integrity.verify.bind(integrity);
  const verified = vi.spyOn(integrity, 'verify').mockImplementation((ranges) => {
    integrity.findFileDamage([rangeOf('b')], 'a test');
    return verify(ranges);
  });
  const target = await cluster.addNode();
  cluster.orders.addPeer(cluster.region.id, target).catch(() => {});
  await cluster.sleep(10_000);
  expect(verified).toHaveBeenCalledOnce();
  expect(statsOf(source).snapshotBytesSent).toBe(0);
  await cluster.close();
});

it('a store does not open when its own records are damaged, and forgets the damage of keys that it does not have', async () => {
  const cluster = await startWithKeys(1);
  const node = await cluster.awaitLeader();
  await integrityOf(node).condemn([rangeOfKey(Buffer.from('e'))], 'a test');
  await cluster.stop(node);
  await cluster.restart(node);
  expect(statsOf(node).damagedRanges).toBe(0);
  await integrityOf(node).condemn([{ start: Uint8Array.of(1, 9), end: ownRecordsRange.end }], 'a test');
  await cluster.stop(node);
  await expect(cluster.restart(node)).rejects.toThrow("the affected keys are the store's own records");
  await cluster.close();
});
