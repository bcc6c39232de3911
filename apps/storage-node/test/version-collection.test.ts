import { flotillapb, metapb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { expect, test } from 'vitest';
import { startVersionCollection } from '../src/version-collection.ts';

const minuteMs = 60_000;

/** The minutes after its start at which a node collects, if it leads from `leadsFromMinute` on. */
async function minutesOfRuns(lifetimeMinutes: number, leadsFromMinute: number, minutes: number): Promise<number[]> {
  return (await runsOf(lifetimeMinutes, leadsFromMinute, minutes)).map(([minute]) => minute);
}

/** The minute and the lifetime in minutes of each run. `settingAt` gives the scheduler's setting in a minute. */
async function runsOf(
  lifetimeMinutes: number,
  leadsFromMinute: number,
  minutes: number,
  settingAt = (_minute: number) => 0,
) {
  const world = new SimulatedWorld(1);
  const runs: [number, number][] = [];
  const status = () => {
    const { Follower, Leader } = flotillapb.RaftRole;
    const role = world.nowMs >= leadsFromMinute * minuteMs ? Leader : Follower;
    return [flotillapb.RegionStatus.create({ region: metapb.Region.create({ id: 1 }), role })];
  };
  const collect = async (lifetimeMs: number, _signal?: AbortSignal, spreadMs?: number) => {
    expect(spreadMs).toBe(0.45 * lifetimeMs);
    runs.push([world.nowMs / minuteMs, lifetimeMs / minuteMs]);
    return { safePoint: 0n, skippedRegions: 0 };
  };
  const stop = startVersionCollection(
    { status },
    {
      client: { collect },
      schedulerClient: { getVersionLifetime: async () => settingAt(world.nowMs / minuteMs) * minuteMs },
      defaultLifetimeMs: lifetimeMinutes * minuteMs,
      runtime: world.createRuntime('n1'),
    },
  );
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

test("the scheduler's setting holds from the next run on, and a shorter one brings that run forward", async () => {
  const settingAt = (minute: number) => (minute < 5.5 ? 0 : minute < 20 ? 600 : 4);
  expect(await runsOf(10, 0, 23, settingAt)).toEqual([
    [1, 10],
    [20, 4],
    [22, 4],
  ]);
});

test('nothing is collected while the setting cannot be read', async () => {
  const settingAt = (minute: number) => {
    if (minute < 3) throw new Error('no leader');
    return 60;
  };
  expect(await runsOf(10, 0, 4, settingAt)).toEqual([[3, 60]]);
});
