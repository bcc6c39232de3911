import { flotillapb, metapb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { startVersionCollection } from '../src/version-collection.ts';

const minuteMs = 60_000;

/** The minutes after its start at which a node collects, if it leads from `leadsFromMinute` on. */
async function minutesOfRuns(lifetimeMinutes: number, leadsFromMinute: number, minutes: number): Promise<number[]> {
  const world = new SimulatedWorld(1);
  const runs: number[] = [];
  const status = () => {
    const { Follower, Leader } = flotillapb.RaftRole;
    const role = world.nowMs >= leadsFromMinute * minuteMs ? Leader : Follower;
    return [flotillapb.RegionStatus.create({ region: metapb.Region.create({ id: 1 }), role })];
  };
  const collect = async () => {
    runs.push(world.nowMs / minuteMs);
    return { safePoint: 0n, skippedRegions: 0 };
  };
  const stop = startVersionCollection({ status }, { collect }, lifetimeMinutes * minuteMs, world.createRuntime('n1'));
  await world.advance(minutes * minuteMs);
  await stop();
  return runs;
}

test('a node collects a minute after its start, and then twice per lifetime', async () => {
  expect(await minutesOfRuns(10, 0, 12)).toEqual([1, 6, 11]);
  expect(await minutesOfRuns(7 * 24 * 60, 0, 60)).toEqual([1]);
  expect(await minutesOfRuns(1, 0, 1.2)).toEqual([0.5, 1]);
});

test('a node collects within a minute once it leads', async () => {
  expect(await minutesOfRuns(60, 2.5, 40)).toEqual([3, 33]);
});
