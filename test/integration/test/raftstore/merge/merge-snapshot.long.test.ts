import { errorOf, headerOf, mergeCommand, TestCluster } from '@flotilla/test-harness';
import { describe, expect, it } from 'vitest';
import { awaitRegions, leaderOfKey, putKey, splitAt } from '../split-cluster.ts';

const keys = ['a', 'h', 'p', 'z'];

/** Merges two regions that meet at `m`. The store `late` has prepared the merge, and is cut off from all that follows. */
async function missMerge(sourceKey: string, targetKey: string, splitKey?: string) {
  const cluster = await TestCluster.start(3, { config: { logGcThreshold: 5, logGcMaxEntries: 10 } });
  await splitAt(cluster, 'm');
  await awaitRegions(cluster, 2);
  for (const key of keys) await putKey(cluster, key, 'old');
  const [source, target] = [leaderOfKey(cluster, sourceKey)!, leaderOfKey(cluster, targetKey)!];
  const late = cluster.nodes.find((node) => node !== source.node && node !== target.node)!;
  cluster.network.filter = ({ regionId, toPeer }) => regionId === source.region.id || toPeer?.storeId !== late.storeId;
  expect(
    errorOf(await cluster.execute(source.node, mergeCommand(headerOf(source.region), target.region))),
  ).toBeUndefined();
  await cluster.until('the merge is committed', () => target.node.store?.status().length === 1);
  cluster.network.partition([cluster.nodes.filter((node) => node !== late).map(({ storeId }) => storeId)]);
  cluster.network.filter = () => true;
  if (splitKey !== undefined) await splitAt(cluster, splitKey);
  for (let round = 0; round < 20; round += 1) for (const key of keys) await putKey(cluster, key, 'new');
  await cluster.sleep(1_000);
  const catchUp = () =>
    cluster.until('the late store has it all', () => keys.every((key) => cluster.valueOn(late, key) === 'new'));
  return { cluster, late, catchUp };
}

describe('a store that hears of a merge by a snapshot', () => {
  it.each([
    ['z', 'a', 'e'],
    ['z', 'a', 't'],
    ['a', 'z', 'e'],
    ['a', 'z', 't'],
  ])(
    'catches up after the region of %s has merged into that of %s and was split at %s',
    async (source, target, splitKey) => {
      const { cluster, late, catchUp } = await missMerge(source, target, splitKey);
      cluster.network.heal();
      await catchUp();
      await cluster.sleep(5_000);
      expect(keys.map((key) => cluster.valueOn(late, key))).toEqual(['new', 'new', 'new', 'new']);
      expect(late.store?.status()).toHaveLength(2);
      await cluster.close();
    },
  );

  it('starts again when the power goes before the tombstone of the source is durable', async () => {
    const { cluster, late, catchUp } = await missMerge('z', 'a');
    let isSyncing = false;
    late.kvDisk.faults = {
      sync: () => {
        isSyncing = true;
        return new Promise(() => {});
      },
    };
    cluster.network.heal();
    await cluster.until('the snapshot is begun', () => isSyncing);
    await cluster.sleep(500);
    cluster.crash(late);
    late.kvDisk.faults = {};
    await cluster.restart(late);
    await catchUp();
    await cluster.close();
  });
});
