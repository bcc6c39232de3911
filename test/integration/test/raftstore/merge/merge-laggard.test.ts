import { errorOf, headerOf, mergeCommand, TestCluster } from '@flotilla/test-harness';
import { describe, expect, it } from 'vitest';
import { awaitRegions, leaderOfKey, putKey, splitAt } from '../split-cluster.ts';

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
