import { appendFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { flotillapb, schedulerpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { LatencyHistogram } from '../../raftstore/src/latency-histogram.ts';
import { percentileMs, TrafficSeries } from '../src/glance/traffic-series.ts';
import { StoreHistory } from '../src/history/store-history.ts';

let world: SimulatedWorld;
let directory: string;
let writes: LatencyHistogram;
let reads: LatencyHistogram;

beforeEach(async () => {
  world = new SimulatedWorld(1);
  directory = await mkdtemp(join(tmpdir(), 'flotilla-history-'));
  writes = new LatencyHistogram();
  reads = new LatencyHistogram();
  onTestFinished(() => rm(directory, { recursive: true }));
});

const store = {
  metrics: () => ({
    proposeToApply: writes.summary(),
    readLatency: reads.summary(),
    inconsistencies: 2,
    writes: writes.count / 2,
    reads: reads.count,
  }),
};
const everything = flotillapb.StoreHistoryRequest.create({ sinceMs: 0, maxHeatRegions: 10 });

async function open(): Promise<StoreHistory> {
  const history = await StoreHistory.open({ runtime: world.createRuntime('node'), directory });
  history.follow(store);
  return history;
}

function report(id: number, keysWritten: number): schedulerpb.RegionHeartbeatRequest {
  const region = { id, startKey: Uint8Array.of(id), endKey: Uint8Array.of(id + 1), regionEpoch: undefined, peers: [] };
  const flow = schedulerpb.RegionFlow.create({ keysWritten, bytesWritten: 10 * keysWritten, intervalMs: 3_000 });
  return schedulerpb.RegionHeartbeatRequest.create({ region, flow } as never);
}

test('remembers what was done in each ten seconds, and how long it took', async () => {
  const history = await open();
  writes.record(2, 99);
  writes.record(500);
  await world.advance(10_000);
  reads.record(1, 30);
  await world.advance(10_000);
  const { traffic, inconsistencies } = history.read(everything);
  expect(traffic.map((sample) => [sample.writes, sample.reads])).toEqual([
    [50, 0],
    [0, 30],
  ]);
  expect(percentileMs(traffic[0]?.writeDelays ?? [], 0.5)).toBeCloseTo(2, 0);
  expect(percentileMs(traffic[0]?.writeDelays ?? [], 0.995)).toBeGreaterThan(300);
  expect(inconsistencies).toBe(2);
  expect(
    history.read(flotillapb.StoreHistoryRequest.create({ ...everything, sinceMs: traffic[0]?.atMs ?? 0 })).traffic,
  ).toEqual([traffic[1]]);
  await history.close();
});

test('sums up regions by the minute, the present one included, and tells of the busiest alone', async () => {
  const history = await open();
  history.noteRegion(report(1, 5));
  history.noteRegion(report(1, 5));
  history.noteRegion(report(2, 50));
  history.noteRegion(report(3, 0));
  await world.advance(60_000);
  history.noteRegion(report(3, 7));
  const minutes = history
    .read(everything)
    .heat.map(({ regions }) => regions.map((region) => [region.regionId, region.keysWritten]));
  expect(minutes).toEqual([
    [
      [2, 50],
      [1, 10],
    ],
    [[3, 7]],
  ]);
  expect(
    history.read(flotillapb.StoreHistoryRequest.create({ sinceMs: 0, maxHeatRegions: 1 })).heat[0]?.regions,
  ).toHaveLength(1);
  await history.close();
});

test('finds its past after a restart, without what is too old and without what is damaged', async () => {
  const first = await open();
  first.noteRegion(report(1, 5));
  await world.advance(3 * 3_600_000);
  await first.close();
  const kept = first.read(everything);
  expect(kept.traffic.length).toBe(360);
  const second = await open();
  expect(second.read(everything).traffic).toEqual(kept.traffic);
  expect(second.read(everything).heat).toEqual([]);
  await second.close();

  await appendFile(join(directory, 'current'), 'torn');
  const third = await open();
  expect(third.read(everything).traffic).toEqual(kept.traffic);
  await third.close();

  const bytes = await readFile(join(directory, 'current'));
  bytes[9] = (bytes[9] ?? 0) ^ 1;
  await writeFile(join(directory, 'current'), bytes);
  const fourth = await open();
  expect(fourth.read(everything).traffic.length).toBeLessThan(kept.traffic.length);
  await fourth.close();
});

test('puts the traffic of all stores together, with a gap where none has told anything', () => {
  const sample = (second: number, count: number) => ({
    ...{ atMs: second * 1_000, intervalMs: 10_000, writes: count, reads: 0 },
    ...{ writeDelays: [count], readDelays: [] },
  });
  const traffic = new TrafficSeries({ intervalMs: 10_000, keptMs: 60_000 });
  traffic.add([sample(12, 10), sample(43, 30)]);
  traffic.add([sample(17, 20), sample(51, 5)]);
  const { atMs, writesPerSecond, readP99Ms } = traffic.until(55_000);
  expect(writesPerSecond).toEqual([3, null, null, 3]);
  expect(atMs).toEqual([20_000, 30_000, 40_000, 50_000]);
  expect(readP99Ms).toEqual([null, null, null, null]);
  // What comes late counts, and what is too old does not.
  traffic.add([sample(44, 10)]);
  expect(traffic.until(75_000).writesPerSecond).toEqual([4, 0.5, null]);
});
