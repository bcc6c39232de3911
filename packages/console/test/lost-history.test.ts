import { flotillapb, metapb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import type { ClusterAccess } from '../src/cluster/cluster-access.ts';
import type { RegionWatch } from '../src/cluster/region-watch.ts';
import { StoreWatch } from '../src/cluster/store-watch.ts';
import { GlanceReader } from '../src/glance/glance-reader.ts';
import { TrafficSeries } from '../src/glance/traffic-series.ts';
import { HistoryCopies } from '../src/history/history-copies.ts';

/** Samples of so many writes a second, at the given seconds. */
function samples(perSecond: number, ...seconds: number[]): flotillapb.TrafficSample[] {
  return seconds.map((at) =>
    flotillapb.TrafficSample.create({ atMs: at * 1_000, intervalMs: 10_000, writes: 10 * perSecond }),
  );
}

const own = samples(1, 5, 15, 25, 35, 45, 55, 65);

/** The writes that a console on store 1 draws at second 70. Store 2 took 10 a second until its last heartbeat at second 28. */
async function writesWith(
  answerOfCopy: Partial<flotillapb.StoreHistoryResponse>,
  state: metapb.StoreState = metapb.StoreState.Up,
) {
  const read = ({ copyOf, sinceMs }: flotillapb.StoreHistoryRequest) => {
    const answer = flotillapb.StoreHistoryResponse.create(copyOf ? answerOfCopy : { traffic: own });
    return { ...answer, traffic: answer.traffic.filter(({ atMs }) => atMs > sinceMs) };
  };
  const access = {
    cluster: { storeId: 1, history: { read } },
    channels: { attempt: async () => ({ type: 'notSent', cause: new Error('refused') }) },
    listStores: async () => [
      { store: { id: 1 }, liveness: 'up', silentMs: 0 },
      { store: { id: 2, state }, liveness: 'disconnected', silentMs: 42_000 },
    ],
  } as unknown as ClusterAccess;
  const regions = { read: async () => ({ regions: [], maxReplicas: 3 }) } as unknown as RegionWatch;
  const traffic = new TrafficSeries({ intervalMs: 10_000, keptMs: 3_600_000 });
  const stores = new StoreWatch(
    access,
    () => 70_000,
    (taken) => traffic.add(taken),
  );
  const reader = new GlanceReader({ access, regions, stores, traffic });
  // A second look must not count a copy again.
  await reader.glance();
  await reader.glance();
  return (await reader.traffic()).writesPerSecond;
}

const copy = { copyOf: 2, traffic: samples(10, 2, 12) };

test("draws a lost store's past from a copy, and a gap for the last seconds that the copy lacks", async () => {
  expect(await writesWith(copy)).toEqual([11, 11, null, null, 1, 1, 1]);
});

test('draws the past of a store that was removed', async () => {
  expect((await writesWith(copy, metapb.StoreState.Tombstone)).slice(0, 2)).toEqual([11, 11]);
});

test('draws a gap up to the loss where there is no copy', async () => {
  expect(await writesWith({ traffic: own })).toEqual([null, null, null, null, 1, 1, 1]);
});

test('a copy takes the unfinished minute again, and has each sample once', () => {
  const copies = new HistoryCopies();
  copies.add(2, { traffic: samples(1, 55, 65), heat: [] });
  expect(copies.sinceMs(2)).toBe(59_999);
  copies.add(2, { traffic: samples(1, 65, 75), heat: [] });
  expect(copies.of(2).traffic).toEqual(samples(1, 55, 65, 75));
});
