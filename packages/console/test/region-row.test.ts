import { flotillapb, metapb, schedulerpb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { mergeRegions, rowsWithLosses } from '../pages/region-table.ts';
import { RegionMatrixMaker, regionNews } from '../src/region/region-matrix.ts';
import { regionRow } from '../src/region/region-row.ts';

function info(
  id: number,
  storeIds: readonly number[],
  fields: Partial<flotillapb.RegionInfo> = {},
): flotillapb.RegionInfo {
  const peers = storeIds.map((storeId) => metapb.Peer.create({ id: 100 * id + storeId, storeId }));
  const region = metapb.Region.create({ id, startKey: Buffer.from('r<b>&'), peers });
  return flotillapb.RegionInfo.create({ region, leader: peers[0], ...fields });
}

test('says what each replica is', () => {
  const peers = [1, 2, 3, 4].map((storeId) => metapb.Peer.create({ id: 100 + storeId, storeId }));
  const learner = { ...(peers[3] as metapb.Peer), role: metapb.PeerRole.Learner };
  const region = metapb.Region.create({ id: 1, peers: [...peers.slice(0, 3), learner] });
  const downPeers = [schedulerpb.DownPeer.create({ peer: peers[2], downSeconds: 9 })];
  const row = regionRow(info(1, [], { region, leader: peers[0], pendingPeers: [peers[1]!], downPeers }));
  expect(row.replicas).toEqual({ 1: 'leader', 2: 'lagging', 3: 'missing', 4: 'learner' });
});

test('tells what has changed, and nothing when nothing has', async () => {
  const maker = new RegionMatrixMaker(async () => {});
  let seen = await maker.make({ regions: [info(1, [1, 2]), info(2, [1, 2])], storeIds: [1, 2] });
  expect(regionNews(seen, undefined)).toMatchObject({ order: [1, 2], stores: [1, 2], rows: [{ id: 1 }, { id: 2 }] });
  const next = async (storeIds: readonly number[], ...regions: flotillapb.RegionInfo[]) => {
    const matrix = await maker.make({ regions, storeIds });
    const news = regionNews(matrix, seen);
    seen = matrix;
    return news;
  };
  expect(await next([1, 2], info(1, [1, 2]), info(2, [1, 2]))).toBeUndefined();
  const grown = info(2, [1, 2], { approximateSize: 9 });
  expect(await next([1, 2], info(1, [1, 2]), grown)).toEqual({ rows: [expect.objectContaining({ id: 2, bytes: 9 })] });
  const split = await next([1, 2, 4], info(1, [1, 2]), info(3, [1, 4]), grown);
  expect([split?.rows.map(({ id }) => id), split?.order, split?.stores]).toEqual([[3], [1, 3, 2], [1, 2, 4]]);
});

test('shows the replicas of a store as missing for as long as the store is silent', async () => {
  const maker = new RegionMatrixMaker(async () => {});
  const cluster = { regions: [info(1, [1, 2]), info(2, [1])], storeIds: [1, 2] };
  const matrix = await maker.make(cluster);
  const lost = { ...matrix, silentStores: [2] };
  const table = mergeRegions(regionNews(lost, undefined)!, undefined);
  expect(rowsWithLosses(table).map(({ replicas }) => replicas)).toEqual([
    { 1: 'leader', 2: 'missing' },
    { 1: 'leader' },
  ]);
  const news = regionNews({ ...matrix, silentStores: [] }, lost);
  expect(news).toEqual({ silentStores: [], rows: [] });
  expect(rowsWithLosses(mergeRegions(news!, table))[0]?.replicas).toEqual({ 1: 'leader', 2: 'voter' });
});
