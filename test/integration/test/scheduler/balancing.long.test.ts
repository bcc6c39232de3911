import { metapb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { BalancedCluster } from './balanced-cluster.ts';

test('replicas are made up, a fourth store gets its share, a removed one ends empty, and then nothing moves', async () => {
  const cluster = await BalancedCluster.open(5);
  const { core } = cluster;
  const [first] = [await cluster.join(), await cluster.join(), await cluster.join()];
  const isWhole = (): boolean => cluster.regions().every(({ region }) => region.peers.length === 3);
  const isQuiet = (): boolean => core.placement.operators.unended().length === 0;
  await cluster.until('three replicas', () => isWhole() && isQuiet());

  const keys = Array.from({ length: 23 }, (_, index) => Buffer.from([98 + index]));
  await cluster.settle(core.orderOperator(cluster.regions()[0]!.region.id, { type: 'splitRegion', keys }));
  await cluster.until('24 regions', () => cluster.regions().length === 24 && isWhole());
  await cluster.until('leaders on all stores', () =>
    cluster.stores.every((store) => cluster.holdingsOf(store).leaders > 2),
  );

  const fourth = await cluster.join();
  await cluster.until('a share for the fourth store', () => {
    const { regions, leaders } = cluster.holdingsOf(fourth);
    return regions >= 14 && leaders >= 1 && isWhole() && isQuiet();
  });

  await cluster.settle(core.removeStore(first.storeId));
  await cluster.until('the first store buried', () => {
    return core.getStore(first.storeId)?.store.state === metapb.StoreState.Tombstone;
  });
  expect(cluster.holdingsOf(first)).toEqual({ regions: 0, leaders: 0 });
  await cluster.until('rest', () => isWhole() && isQuiet());
  const before = core.listOperators().length;
  await cluster.pass(60_000);
  expect(core.listOperators()).toHaveLength(before);
  await cluster.close();
});
