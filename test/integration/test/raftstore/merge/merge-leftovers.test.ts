import { headerOf, mergeCommand, TestCluster, type TestNode } from '@flotilla/test-harness';
import { describe, expect, it } from 'vitest';
import { awaitRegions, leaderOfKey, putKey, regionsOn, runOnKey, splitAt } from '../split-cluster.ts';

/** Starts two regions on three stores, and names a store that leads neither. */
async function startWithTwoRegions() {
  const cluster = await TestCluster.start(3, { config: { maxLeaderMissingMs: 2_000 } });
  await splitAt(cluster, 'm');
  await awaitRegions(cluster, 2);
  for (const key of ['a', 'z']) await putKey(cluster, key, '1');
  await cluster.sleep(500);
  const left = leaderOfKey(cluster, 'a')!;
  const right = leaderOfKey(cluster, 'z')!;
  const late: TestNode = cluster.nodes.find((node) => node !== left.node && node !== right.node)!;
  return { cluster, late, leftId: left.region.id, rightId: right.region.id };
}

async function merge(cluster: TestCluster, sourceKey: string, targetKey: string): Promise<void> {
  await runOnKey(cluster, sourceKey, ({ node, region }) =>
    node.store!.execute(mergeCommand(headerOf(region), leaderOfKey(cluster, targetKey)!.region)),
  );
  await cluster.until('the regions have merged', () => cluster.scheduler.regions().length === 1);
}

describe('a replica whose region the scheduler does not know', () => {
  it('makes way when it missed its removal and the region was merged away', async () => {
    const { cluster, late, leftId, rightId } = await startWithTwoRegions();
    cluster.crash(late);
    for (const regionId of [leftId, rightId]) await cluster.orders.removePeer(regionId, late);
    await merge(cluster, 'z', 'a');
    await cluster.restart(late);
    await cluster.until('the store has no replica', () => regionsOn(late).length === 0);
    await cluster.orders.addPeer(leftId, late);
    await cluster.until('the store has the data again', () => cluster.valueOn(late, 'z') === '1');
    await cluster.close();
  });

  it('goes when it missed the rollback of a merge and then its removal', async () => {
    const { cluster, late, leftId, rightId } = await startWithTwoRegions();
    const { node, region } = leaderOfKey(cluster, 'z')!;
    const isPrepared = (): boolean => late.logger.messages('info').includes('a merge is prepared');
    cluster.network.filter = ({ regionId, toPeer }, from) =>
      regionId !== rightId || !isPrepared() || (toPeer?.storeId !== late.storeId && from !== late.storeId);
    await cluster.execute(node, mergeCommand(headerOf(region), leaderOfKey(cluster, 'a')!.region));
    await cluster.until('the merge is given up', () => node.logger.messages('info').includes('a merge is given up'));
    expect(isPrepared()).toBe(true);
    await cluster.sleep(500);
    await cluster.orders.removePeer(rightId, late);
    await cluster.until('the replica is gone', () => regionsOn(late).length === 1);
    expect(regionsOn(late)[0]?.id).toBe(leftId);
    await cluster.close();
  });

  it('stays when a merge and a split have only given its first key to another region', async () => {
    const { cluster, late, rightId } = await startWithTwoRegions();
    cluster.network.filter = ({ regionId, toPeer }) => regionId !== rightId || toPeer?.storeId !== late.storeId;
    await merge(cluster, 'a', 'z');
    await cluster.orders.split('m');
    // The store sees a scheduler that has heard only from the new part of the split.
    const link = late.schedulerLink!;
    link.getRegionById = async () => undefined;
    link.getRegion = async (key) => (key.length === 0 ? undefined : cluster.scheduler.getRegion(key));
    late.logger.clear();
    await cluster.sleep(10_000);
    expect(late.logger.messages('warn')).toContain('asking the scheduler whether this is still a member');
    expect(regionsOn(late).map(({ id }) => id)).toContain(rightId);
    await cluster.close();
  });
});
