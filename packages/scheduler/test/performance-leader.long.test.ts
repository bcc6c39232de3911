import { metapb, schedulerpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { beforeEach, expect, test } from 'vitest';
import type { SchedulerCore } from '../src/scheduler-core.ts';
import { key, openCore, peer, store } from './fixtures.ts';

const storeIds = [1, 2, 3];
const regionCount = 12;

let world: SimulatedWorld;
let core: SchedulerCore;
/** The store that leads each region, by its position. */
let leaders: number[];
let transfers: number;

beforeEach(async () => {
  world = new SimulatedWorld(3);
  ({ core } = await openCore(world.createRuntime('scheduler')));
  leaders = Array.from({ length: regionCount }, (_, index) => storeIds[index % 3]!);
  transfers = 0;
  await core.bootstrap(store(1), undefined);
  for (const id of storeIds) await core.putStore(store(id));
  core.orders.subscribe(obey);
});

/** The first leader's region hands over as soon as it is asked to. */
function obey({ regionId, transferLeader }: schedulerpb.RegionHeartbeatResponse): void {
  const heir = transferLeader?.peer?.storeId;
  if (heir === undefined) return;
  const index = regionId / 100 - 1;
  if (leaders[index] !== heir) transfers += 1;
  leaders[index] = heir;
}

/** All stores and regions report for some seconds; syncs take so many microseconds on each store. */
async function pass(
  seconds: number,
  syncUs: readonly number[],
  proposeUs?: (storeId: number) => number,
): Promise<void> {
  for (let second = 0; second < seconds * 10; second += 1) {
    for (const [index, storeId] of storeIds.entries()) {
      const opLatencies = [{ key: 'sync', value: syncUs[index]! }];
      if (proposeUs?.(storeId)) opLatencies.push({ key: 'propose', value: proposeUs(storeId) });
      core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId, opLatencies, capacity: 1e12, available: 9e11 }));
    }
    for (const [index, leader] of leaders.entries()) {
      const id = 100 * (index + 1);
      const region = metapb.Region.create({
        id,
        startKey: key(index === 0 ? '' : String.fromCharCode(97 + index)),
        endKey: key(index === regionCount - 1 ? '' : String.fromCharCode(98 + index)),
        regionEpoch: { version: 1, confVer: 3 },
        peers: storeIds.map((storeId) => peer(id + storeId, storeId)),
      });
      const report = { region, leader: peer(id + leader, leader), approximateSize: 1e7 };
      const result = core.regionHeartbeat(schedulerpb.RegionHeartbeatRequest.create(report));
      if (result.type === 'answered') obey(result.response);
    }
    await world.advance(100);
  }
}

const ledBy = (storeId: number) => leaders.filter((leader) => leader === storeId).length;

test('a store whose syncs are ten times as slow leads nothing until it has recovered, and nothing swings', async () => {
  await pass(5, [3000, 3000, 3000]);
  expect(transfers).toBe(0);
  await pass(5, [30_000, 3000, 3000]);
  expect(ledBy(1)).toBe(0);
  const moved = transfers;
  await pass(20, [30_000, 3000, 3000]);
  expect(transfers).toBe(moved);
  await pass(5, [3000, 3000, 3000]);
  expect(leaders.toSorted()).toEqual([1, 1, 1, 1, 2, 2, 2, 2, 3, 3, 3, 3]);
  const returned = transfers;
  await pass(20, [3000, 3000, 3000]);
  expect(transfers).toBe(returned);
});

test('a disk that is a little slower, or has one bad moment, changes nothing', async () => {
  await pass(5, [6000, 3000, 3000]);
  await pass(0.1, [30_000, 3000, 3000]);
  await pass(5, [3000, 3000, 3000]);
  // Ten times as slow as next to nothing is still next to nothing.
  await pass(5, [1500, 150, 150]);
  expect(transfers).toBe(0);
});

test('the only store that has commands is not compared with what the others reported long ago', async () => {
  await pass(1, [3000, 3000, 3000], () => 100);
  await pass(20, [3000, 3000, 3000], (storeId) => (storeId === leaders[0] ? 5000 : 0));
  expect(transfers).toBe(0);
});

test('a busy region is not chased from store to store, and a slow disk is still found', async () => {
  const proposeUs = (storeId: number) => (storeId === leaders[0] ? 5000 : 100);
  await pass(20, [3000, 3000, 3000], proposeUs);
  const moved = transfers;
  await pass(60, [3000, 3000, 3000], proposeUs);
  expect(transfers).toBe(moved);
  await pass(10, [30_000, 3000, 3000], proposeUs);
  expect(ledBy(1)).toBe(0);
});
