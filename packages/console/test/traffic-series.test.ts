import { flotillapb } from '@flotilla/protocol';
import { expect, test } from 'vitest';
import { TrafficSeries } from '../src/glance/traffic-series.ts';

/** So many writes between two seconds. */
function sample(from: number, to: number, writes: number): flotillapb.TrafficSample {
  return flotillapb.TrafficSample.create({ atMs: to * 1_000, intervalMs: (to - from) * 1_000, writes });
}

/** The writes a second of a store with these samples, which arrive one by one, beside a store with one write a second. */
function writesWith(...samples: flotillapb.TrafficSample[]): readonly (number | null)[] {
  const traffic = new TrafficSeries({ intervalMs: 10_000, keptMs: 3_600_000 });
  traffic.add([11, 21, 31, 41, 51].map((to) => sample(to - 10, to, 10)));
  for (const [at, each] of samples.entries()) traffic.add([each], samples[at - 1]);
  return traffic.until(60_000).writesPerSecond;
}

test('the time in which a busy store has stalled is a gap, and that of an idle one is not', () => {
  expect(writesWith(sample(5, 15, 100), sample(15, 48, 80), sample(48, 58, 0))).toEqual([11, null, null, null, 1]);
  expect(writesWith(sample(5, 15, 0), sample(15, 48, 0), sample(48, 58, 0))).toEqual([1, 1, 1, 1, 1]);
});

test('the slot that a late sample has skipped is a gap, and no dip', () => {
  const late = [sample(9, 19, 100), sample(19, 31, 120), sample(31, 41, 100), sample(41, 51, 100)];
  expect(writesWith(...late)).toEqual([11, null, 11, 11, 11]);
});

test('the last seconds before a kill stay a gap when the store is back', () => {
  expect(writesWith(sample(5, 15, 100), sample(35, 45, 0), sample(45, 55, 0))).toEqual([11, null, 1, 1, 1]);
});
