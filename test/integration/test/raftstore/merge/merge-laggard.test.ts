import { errorOf, headerOf, mergeCommand, TestCluster } from '@flotilla/test-harness';
import { describe, expect, it } from 'vitest';
import { awaitRegions, getKey, leaderOfKey, putKey, splitAt } from '../split-cluster.ts';

describe('a region with a replica that the log no longer reaches', () => {
  it('does not begin a merge, even under a new leader that has not missed the replica yet', async () => {
    const cluster = await TestCluster.start(3, { config: { logGcThreshold: 5, logGcMaxEntries: 10 } });
    await splitAt(cluster, 'm');
    await awaitRegions(cluster, 2);
    for (const key of ['a', 'z']) await putKey(cluster, key, '1');
    const { node: first, region } = leaderOfKey(cluster, 'z')!;
    const [late, heir] = cluster.nodes.filter((node) => node !== first);
    cluster.network.filter = ({ regionId, toPeer }) => regionId !== region.id || toPeer?.storeId !== late!.storeId;
    await cluster.sleep(2_000);
    for (let number = 0; number < 40; number += 1) await putKey(cluster, 'z', `${number}`);
    await cluster.sleep(500);
    await cluster.orders.transferLeader(region.id, heir!);
    const result = await cluster.execute(heir!, mergeCommand(headerOf(region), leaderOfKey(cluster, 'a')!.region));
    expect(errorOf(result)?.serverIsBusy?.reason).toMatch(/down or behind/);
    await cluster.close();
  });
});

/** Two regions on three stores, with short logs; the source of a merge is led by `first`. */
async function withNeighbours() {
  const cluster = await TestCluster.start(3, { config: { logGcThreshold: 5, logGcMaxEntries: 10 } });
  await splitAt(cluster, 'm');
  await awaitRegions(cluster, 2);
  for (const key of ['a', 'z']) await putKey(cluster, key, '1');
  const { node: first, region: source } = leaderOfKey(cluster, 'z')!;
  const other = cluster.nodes.find((node) => node !== first)!;
  return { cluster, first, other, source, target: leaderOfKey(cluster, 'a')!.region };
}

describe('a region whose merge cannot be finished takes writes again', () => {
  it('under a leader that heard of the rollback by a snapshot', async () => {
    const { cluster, first, other, source, target } = await withNeighbours();
    cluster.network.filter = ({ extra }) => extra === undefined;
    expect(errorOf(await cluster.execute(first, mergeCommand(headerOf(source), target)))).toBeUndefined();
    await cluster.sleep(200);
    cluster.network.partition([cluster.nodes.filter((node) => node !== other).map(({ storeId }) => storeId)]);
    for (let number = 0; number < 40; number += 1) await putKey(cluster, 'z', `${number}`);
    await cluster.sleep(500);
    cluster.network.heal();
    await cluster.until('the snapshot is in place', () => cluster.valueOn(other, 'z') === '39');
    await cluster.orders.transferLeader(source.id, other);
    await putKey(cluster, 'z', 'open');
    expect(cluster.valueOn(other, 'z')).toBe('open');
    await cluster.close();
  });

  it('when the target had left the store of its leader without that store knowing', async () => {
    const { cluster, first, other, source, target } = await withNeighbours();
    await cluster.orders.transferLeader(target.id, other);
    let isPrepared = false;
    cluster.network.filter = ({ isTombstone, regionId, toPeer }) =>
      regionId !== target.id || toPeer?.storeId !== first.storeId || (isTombstone && isPrepared);
    cluster.scheduler.removePeer(target.id, target.peers.find(({ storeId }) => storeId === first.storeId)!);
    await cluster.orders.settled(target.id);
    expect(errorOf(await cluster.execute(first, mergeCommand(headerOf(source), target)))).toBeUndefined();
    isPrepared = true;
    await cluster.until('the stale replica is gone', () => first.store?.status().length === 1);
    await putKey(cluster, 'z', 'open');
    expect(await getKey(cluster, 'z')).toBe('open');
    await cluster.close();
  });
});

it('a merge is given up while a store has no data of the target yet', async () => {
  const { cluster, first, source, target } = await withNeighbours();
  const fourth = await cluster.addNode();
  await cluster.orders.addPeer(source.id, fourth);
  cluster.network.filter = ({ regionId, toPeer }) => regionId !== target.id || toPeer?.storeId !== fourth.storeId;
  cluster.scheduler.addPeer(target.id, { id: cluster.scheduler.allocId(), storeId: fourth.storeId, role: 0 });
  await cluster.sleep(2_000);
  const merge = mergeCommand(headerOf(leaderOfKey(cluster, 'z')!.region), leaderOfKey(cluster, 'a')!.region);
  expect(errorOf(await cluster.execute(first, merge))).toBeUndefined();
  await putKey(cluster, 'z', 'open');
  expect(leaderOfKey(cluster, 'z')?.region.id).toBe(source.id);
  await cluster.close();
});

it('a sealed merge is not given up by a leader whose replica of the target is behind', async () => {
  const { cluster, first, other, source: target, target: source } = await withNeighbours();
  await cluster.orders.transferLeader(source.id, first);
  cluster.network.filter = ({ regionId, toPeer }) => regionId === source.id || toPeer?.storeId !== other.storeId;
  const [shorter] = await splitAt(cluster, 't');
  await cluster.sleep(50);
  // The commit of the merge stays in the log of the target's leader.
  cluster.network.filter = ({ message, regionId, toPeer }) =>
    regionId === source.id || (toPeer?.storeId !== other.storeId && (message?.entries.length ?? 0) === 0);
  const merge = mergeCommand(headerOf(source), shorter!);
  expect(errorOf(await cluster.execute(first, merge))).toBeUndefined();
  await cluster.sleep(200);
  await cluster.orders.transferLeader(source.id, other);
  await cluster.sleep(300);
  cluster.network.filter = () => true;
  await cluster.sleep(2_000);
  expect(cluster.nodes.map(({ fatal }) => fatal?.message)).toEqual([undefined, undefined, undefined]);
  expect(leaderOfKey(cluster, 'a')?.region.id).toBe(target.id);
  expect(await getKey(cluster, 'a')).toBe('1');
  await cluster.close();
});
