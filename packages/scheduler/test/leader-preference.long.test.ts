import { MemoryEngine } from '@flotilla/engine';
import { metapb, schedulerpb } from '@flotilla/protocol';
import { groupRange } from '@flotilla/region';
import { SimulatedWorld } from '@flotilla/runtime';
import { describe, expect, test } from 'vitest';
import { SchedulerCore } from '../src/scheduler-core.ts';
import { formatSetting, parseSetting } from '../src/settings/placement-settings.ts';
import { answer, key, peer, region, store } from './fixtures.ts';
import { openThreeMembers } from './simulated-members.ts';

const storeIds = [1, 2, 3];
const zoned = (id: number, zones: string) => ({ ...store(id), labels: `zone=${zones[id - 1]}` });

/** The real scheduler over three stores that obey at once. `leaders` has the store that leads each region. The first `groups` are those of a machine. */
async function openCluster(leaders: number[], zones = 'abc', { groups = 0, unfitStores = [] as number[] } = {}) {
  const world = new SimulatedWorld(3);
  const core = await SchedulerCore.open({ engine: new MemoryEngine(), runtime: world.createRuntime('scheduler') });
  await core.bootstrap(zoned(1, zones), undefined);
  for (const id of storeIds) await core.putStore(zoned(id, zones));
  let transfers = 0;
  const obey = ({ regionId, transferLeader }: schedulerpb.RegionHeartbeatResponse): void => {
    const [heir, at] = [transferLeader?.peer?.storeId, regionId / 100 - 1];
    if (heir === undefined || leaders[at] === heir) return;
    leaders[at] = heir;
    transfers += 1;
  };
  core.orders.subscribe(obey);
  const ledBy = (storeId: number) => leaders.filter((leader) => leader === storeId).length;
  return {
    core,
    counts: () => storeIds.map(ledBy),
    prefer: (text: string) => core.control.changeSettings({ leaderPreference: parseSetting('leaderPreference', text) }),
    /** All report every three seconds, each store with its time for a sync. Returns how many leaders have moved. */
    async pass(seconds: number, syncMs: (at: number, led: number) => number | undefined = () => 1): Promise<number> {
      const before = transfers;
      for (let second = 0; second < seconds; second += 3) {
        for (const [at, storeId] of storeIds.entries()) {
          const ms = syncMs(at, ledBy(storeId));
          const opLatencies = ms === undefined ? [] : [{ key: 'sync', value: 1000 * ms }];
          core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId, opLatencies, capacity: 1e12, available: 9e11 }));
        }
        for (const [at, leader] of leaders.entries()) {
          const id = 100 * (at + 1);
          const bound = (place: number) => key(place % leaders.length === 0 ? '' : String.fromCharCode(97 + place));
          const peers = storeIds.map((storeId) => peer(id + storeId, storeId));
          const range = {
            id,
            ...(at < groups
              ? groupRange({ name: 'book', number: at })
              : { startKey: bound(at), endKey: bound(at + 1) }),
            regionEpoch: { version: 1, confVer: 3 },
            peers,
          };
          const report = {
            region: metapb.Region.create(range),
            leader: peer(id + leader, leader),
            approximateSize: 1e8,
            unfitPeerIds: at < groups ? unfitStores.map((storeId) => id + storeId) : [],
          };
          const result = core.regionHeartbeat(schedulerpb.RegionHeartbeatRequest.create(report));
          if (result.type === 'answered') obey(result.response);
        }
        await world.advance(3_000);
      }
      return transfers - before;
    },
  };
}

const allOn = (storeId: number, regions: number) => Array.from({ length: regions }, () => storeId);

describe('labels', () => {
  test('the first that can lead does, the next stands in, and balance undoes nothing', async () => {
    const { core, counts, pass, prefer } = await openCluster(allOn(1, 20));
    await prefer('zone=C,zone=b');
    expect(await pass(90)).toBe(20);
    expect(counts()).toEqual([0, 0, 20]);
    await core.control.addScheduler({ type: 'evict-leader', storeId: 3 });
    expect(await pass(90)).toBe(20);
    expect(counts()).toEqual([0, 20, 0]);
    await core.control.removeScheduler('evict-leader 3');
    expect(await pass(90)).toBe(20);
    expect(counts()).toEqual([0, 0, 20]);
  });

  test('stores of one rank share the leaders', async () => {
    const { counts, pass, prefer } = await openCluster(allOn(2, 20), 'abb');
    await prefer('zone=b');
    await pass(90);
    expect(counts()).toEqual([0, 15, 5]);
  });

  test('a dry run shows the moves, and a word that is no label is refused', async () => {
    const { core, pass, prefer } = await openCluster([1, 2, 3]);
    await pass(9);
    const leaderPreference = parseSetting('leaderPreference', 'zone=a, zone=b');
    expect(formatSetting(leaderPreference)).toBe('zone=a,zone=b');
    expect(core.control.previewSettings({ leaderPreference }).plans.map(({ regionId }) => regionId)).toEqual([
      200, 300,
    ]);
    for (const text of ['fast', 'zone=', 'fastest,zone=a'])
      await expect(prefer(text)).rejects.toThrow('expected fastest, or labels');
  });

  test('the lead of the scheduler follows too', async () => {
    const world = new SimulatedWorld(5);
    const { members } = await openThreeMembers(world, {
      travel: async () => {},
      afterEach: (first) => world.runUntil(() => first.core !== undefined, 10_000),
    });
    const core = members[0]?.core as SchedulerCore;
    const stores = storeIds.map((id) => ({ ...zoned(id, 'abc'), address: `m${id - 1}:1` }));
    await answer(world, core.bootstrap(stores[0]!, region()));
    for (const each of stores) await answer(world, core.putStore(each));
    const leaderAfter = async (seconds: number) => {
      for (let second = 0; second < seconds; second += 1) {
        const leading = members.find((member) => member.core !== undefined)?.core;
        for (const storeId of storeIds) leading?.storeHeartbeat(schedulerpb.StoreStats.create({ storeId }));
        await world.advance(1_000);
      }
      return members.findIndex((member) => member.core !== undefined);
    };
    expect(await leaderAfter(15)).toBe(0);
    await answer(world, core.control.changeSettings({ leaderPreference: [{ key: 'zone', value: 'c' }] }));
    expect(await leaderAfter(15)).toBe(2);
    expect(await leaderAfter(15)).toBe(2);
  });
});

describe('fastest', () => {
  test.each([
    { syncMs: [20, 20, 1], moves: 3, idle: [1, 2] },
    { syncMs: [12, 4, 4], moves: 3, idle: [1] },
    { syncMs: [5, 4, 4], moves: 0, idle: [] },
    { syncMs: [0.9, 0.1, 0.1], moves: 0, idle: [] },
  ])('with syncs of $syncMs ms, $moves leaders leave the first store', async ({ idle, moves, syncMs }) => {
    const { counts, pass, prefer } = await openCluster(allOn(1, 3));
    await prefer('fastest');
    expect(await pass(90, (at) => syncMs[at]!)).toBe(moves);
    for (const storeId of idle) expect(counts()[storeId - 1]).toBe(0);
  });

  test('a bad moment moves nothing, a lasting change does, and a new scheduler leaves the leaders where they are', async () => {
    const { counts, pass, prefer } = await openCluster(allOn(3, 20));
    await prefer('fastest');
    const usual = (at: number) => [9, 9, 3][at]!;
    const turned = (at: number) => [3, 9, 9][at]!;
    expect((await pass(150, usual)) + (await pass(15, turned)) + (await pass(60, usual))).toBe(0);
    expect(await pass(120, turned)).toBe(20);
    expect(counts()).toEqual([20, 0, 0]);
  });

  test('a store that is measured a little later than its equal keeps its leaders', async () => {
    const { pass, prefer } = await openCluster([1, 2, 3]);
    await prefer('fastest');
    const idle = await pass(90, () => undefined);
    expect(idle + (await pass(6, (at) => (at === 0 ? 4 : undefined))) + (await pass(90, () => 4))).toBe(0);
  });

  test('leaders that slow their own store are not chased around', async () => {
    const { pass, prefer } = await openCluster(allOn(1, 3));
    await prefer('fastest');
    const byLoad = (_: number, led: number) => (led > 0 ? 10 : 3);
    expect(await pass(180, byLoad)).toBeGreaterThan(0);
    expect(await pass(420, byLoad)).toBe(0);
  });
});

test.each([
  ['count', 1000, 3],
  ['size', 1000, 3],
  ['count', 4, 2],
  ['count', 1, 0],
])('by %s, a leader weight of %i counts among three regions', async (leaderSchedulePolicy, leaderWeight, led) => {
  const { core, counts, pass } = await openCluster(allOn(1, 3));
  await core.control.changeSettings({ leaderSchedulePolicy });
  await core.control.changeStore(3, { leaderWeight });
  await pass(60);
  expect(counts()[2]).toBe(led);
  expect(await pass(60)).toBe(0);
});

describe("a machine's groups", () => {
  test('are led by all stores, although the count of leaders is within the tolerance', async () => {
    const { counts, pass } = await openCluster(allOn(1, 6), 'abc', { groups: 6 });
    expect(await pass(120)).toBe(4);
    expect(counts()).toEqual([2, 2, 2]);
  });

  test('are led only by the stores that have the machine', async () => {
    const { counts, pass } = await openCluster(allOn(1, 6), 'abc', { groups: 6, unfitStores: [2] });
    expect(await pass(120)).toBe(3);
    expect(counts()).toEqual([3, 0, 3]);
  });

  test('stay with the preferred stores', async () => {
    const { counts, pass, prefer } = await openCluster(allOn(1, 6), 'aab', { groups: 6 });
    await prefer('zone=a');
    expect(await pass(120)).toBe(3);
    expect(counts()).toEqual([3, 3, 0]);
  });

  test('stay spread while the other leaders are balanced', async () => {
    const leaders = [1, 2, 3, ...allOn(1, 10)];
    const { core, pass } = await openCluster(leaders, 'abc', { groups: 3 });
    await core.control.changeSettings({ tolerantSizeRatio: 1 });
    const moves = await pass(120);
    expect(leaders.slice(0, 3)).toEqual([1, 2, 3]);
    expect(moves).toBeGreaterThan(3);
    expect(moves).toBe(leaders.slice(3).filter((leader) => leader !== 1).length);
  });
});
