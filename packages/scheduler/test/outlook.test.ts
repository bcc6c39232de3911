import { schedulerpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { expect, onTestFinished, test } from 'vitest';
import { openCore, peer, region, report, store } from './fixtures.ts';

const storeIds = [1, 2, 3];
const size = 50 * 2 ** 20;

/** Twenty regions on three stores, which store 1 all leads. */
async function lopsidedCluster() {
  const { core } = await openCore(new SimulatedWorld(1).createRuntime('scheduler'));
  onTestFinished(() => core.close());
  await core.bootstrap(store(1), region());
  for (const storeId of storeIds) {
    await core.putStore(store(storeId));
    core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId, capacity: 2 ** 40, available: 2 ** 39 }));
  }
  const borders = ['', ...'bcdefghijklmnopqrst', ''];
  const regions = borders.slice(1).map((end, at) => {
    const id = 100 + 10 * at;
    const peers = storeIds.map((storeId) => peer(id + storeId, storeId));
    return region({ id, start: borders[at] as string, end, version: 20, confVer: 3, peers });
  });
  for (const each of regions) core.regionHeartbeat({ ...report(each), approximateSize: size, approximateKeys: 7 });
  return { core, first: regions[0]! };
}

test('a dry run lists only what the changed setting would move', async () => {
  const { core } = await lopsidedCluster();
  const { leaderScheduleLimit } = core.control.settings;
  expect(core.control.previewSettings({ leaderScheduleLimit })).toEqual({ plans: [], hasMore: false });
  await core.control.changeSettings({ leaderScheduleLimit: 0 });
  const { plans } = core.control.previewSettings({ leaderScheduleLimit });
  expect(new Set(plans.map(({ source }) => source))).toEqual(new Set(['balance-leader']));
});

test('a region keeps its size until its new leader has measured it, unless its range has changed', async () => {
  const { core, first } = await lopsidedCluster();
  core.regionHeartbeat({ ...report(first), leader: first.peers[1] });
  expect(core.getRegionById(first.id)).toMatchObject({
    leader: { storeId: 2 },
    approximateSize: size,
    approximateKeys: 7,
  });
  core.regionHeartbeat(report(region({ end: 'a', version: 21, confVer: 3, peers: first.peers })));
  expect(core.getRegionById(first.id)?.approximateSize).toBe(0);
});
