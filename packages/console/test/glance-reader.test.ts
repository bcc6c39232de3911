import { flotillapb, metapb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import type { ClusterAccess } from '../src/cluster/cluster-access.ts';
import type { RegionWatch } from '../src/cluster/region-watch.ts';
import { StoreWatch } from '../src/cluster/store-watch.ts';
import { GlanceReader } from '../src/glance/glance-reader.ts';
import { TrafficSeries } from '../src/glance/traffic-series.ts';

/** Glances at a store that the verdict finds silent, and that answers the console as often as `answers` says. */
function glanceWith(answers: number) {
  const store = metapb.Store.create({ id: 2 });
  let left = answers;
  const answered = { type: 'answered', response: flotillapb.StoreHistoryResponse.create({}) };
  const access = {
    cluster: { storeId: 1, verdict: async () => ({ tolerance: { tolerates: 0, mustStay: [] }, stores: [{ store }] }) },
    channels: { attempt: async () => (left-- > 0 ? answered : { type: 'notSent' }) },
    listStores: async () => [flotillapb.StoreInfo.create({ store, liveness: 'up' })],
  } as unknown as ClusterAccess;
  const regions = { read: async () => ({ regions: [], maxReplicas: 3 }) } as unknown as RegionWatch;
  const traffic = new TrafficSeries({ intervalMs: 10_000, keptMs: 60_000 });
  const stores = new StoreWatch(access, Date.now, () => {});
  return new GlanceReader({ access, regions, stores, traffic }).glance();
}

test('a store that goes between two questions is silent in all parts of the answer', async () => {
  expect(await glanceWith(1)).toMatchObject({
    health: { isWell: false },
    stores: [{ state: 'silent' }],
    tolerance: { tolerates: 0 },
  });
});

test('a store that has missed one question is not said to be up and silent at once', async () => {
  expect(await glanceWith(2)).toMatchObject({ stores: [{ state: 'up' }], tolerance: undefined });
});
