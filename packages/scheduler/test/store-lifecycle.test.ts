import { MemoryDisk } from '@flotilla/engine';
import { metapb, schedulerpb } from '@flotilla/protocol';
import { SimulatedWorld } from '@flotilla/runtime';
import { clusterVersionOf, reachableVersionOf, refuseOlderCluster, versionFieldsOf } from '@flotilla/scheduler-client';
import { expect, test } from 'vitest';
import { balanceRegion } from '../src/balance/balance-region.ts';
import { checkReplicas } from '../src/checker/replica-checker.ts';
import { layoutKeys } from '../src/data-layout.ts';
import { checkRegion } from '../src/index.ts';
import { openCore, peer, region, report, store } from './fixtures.ts';

const { Up, Offline, Tombstone } = metapb.StoreState;

test('a store is emptied, buried once nothing is on it, and stays gone over a restart', async () => {
  const disk = new MemoryDisk();
  const runtime = new SimulatedWorld(1).createRuntime('scheduler');
  const { core, engine } = await openCore(runtime, disk);
  await core.bootstrap(store(1), region());
  for (const id of [2, 3, 4, 5]) await core.putStore(store(id));
  const on = (storeIds: readonly number[], confVer: number) =>
    report(region({ peers: storeIds.map((id) => peer(100 + id, id)), confVer }));
  core.regionHeartbeat(on([1, 2, 3], 5));

  await expect(core.buryStore(1)).rejects.toMatchObject({ code: 'impossible' });
  expect((await core.removeStore(1)).state).toBe(Offline);
  expect((await core.removeStore(1)).state).toBe(Offline);
  expect((await core.restoreStore(1)).state).toBe(Up);
  await core.removeStore(1);
  expect(await core.buryEmptyStores()).toEqual([]);
  core.regionHeartbeat(on([2, 3, 4], 7));
  expect(await core.buryEmptyStores()).toEqual([1]);

  await core.close();
  await engine.close();
  const { core: restarted } = await openCore(runtime, disk);
  expect(restarted.getStore(1)?.store.state).toBe(Tombstone);
  await expect(restarted.restoreStore(1)).rejects.toThrow('store 1 was removed from the cluster for good');
  await expect(restarted.putStore(store(1))).rejects.toMatchObject({ code: 'storeTombstone' });
  expect(() => restarted.storeHeartbeat(schedulerpb.StoreStats.create({ storeId: 1 }))).toThrow(/was removed/);
});

test('a store whose replicas would find no place cannot leave', async () => {
  const { core } = await openCore(new SimulatedWorld(1).createRuntime('scheduler'));
  await core.bootstrap(store(1), region());
  for (const id of [2, 3]) await core.putStore(store(id));
  await expect(core.removeStore(3)).rejects.toThrow('2 stores would remain, and regions need 3 replicas');
  await expect(core.removeStore(9)).rejects.toThrow('there is no store 9');
});

/** Three stores with a replica each, of which those of `silent` have stopped reporting. */
async function threeStores(silent: readonly number[]) {
  const world = new SimulatedWorld(1);
  const { core } = await openCore(world.createRuntime('scheduler'));
  await core.bootstrap(store(1), region());
  for (const id of [2, 3]) await core.putStore(store(id));
  core.regionHeartbeat(report(region({ peers: [1, 2, 3].map((id) => peer(100 + id, id)), confVer: 5 })));
  await core.control.changeSettings({ maxReplicas: 1 });
  await world.advance(500);
  for (const storeId of [1, 2, 3].filter((id) => !silent.includes(id)))
    core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId }));
  return core;
}

test('a removal is refused where a region would be left without a majority', async () => {
  const core = await threeStores([3]);
  await expect(core.retireStore(2)).rejects.toThrow('region 100 would have no majority without store 3');
  expect(core.getStore(2)?.store.state).toBe(Up);
  expect((await core.retireStore(3))?.state).toBe(Offline);
});

test('the store of a sole voter can be removed while its region is moving to the only other store', async () => {
  const core = await threeStores([]);
  await core.retireStore(3);
  const learner = { ...peer(202, 2), role: metapb.PeerRole.Learner };
  core.regionHeartbeat(report(region({ peers: [peer(101, 1), learner], confVer: 9 })));
  expect((await core.retireStore(1))?.state).toBe(Offline);
  const plan = checkRegion(core.getRegionById(100)!, core.placement.view());
  expect(plan?.steps).toMatchObject([{ type: 'promoteLearner', peer: { storeId: 2 } }]);
});

test('a learner on a silent store does not allow the removal of the sole voter', async () => {
  const core = await threeStores([2, 3]);
  const learner = { ...peer(202, 2), role: metapb.PeerRole.Learner };
  core.regionHeartbeat(report(region({ peers: [peer(101, 1), learner], confVer: 9 })));
  await expect(core.retireStore(1)).rejects.toThrow('no other store that answers could take region 100');
});

test('a removal in a region that has lost its majority names the way out', async () => {
  await expect((await threeStores([2, 3])).retireStore(3)).rejects.toThrow(/no majority.*flotilla recover/);
});

test.each([
  [10_000, true],
  [400, false],
])('a disk that is 95 %% full with %d MiB free takes a missing replica: %s', async (freeMiB, isTaken) => {
  const { core } = await openCore(new SimulatedWorld(1).createRuntime('scheduler'));
  await core.bootstrap(store(1), region());
  await core.putStore(store(2));
  const available = freeMiB * 2 ** 20;
  for (const storeId of [1, 2])
    core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId, available, capacity: 20 * available }));
  core.regionHeartbeat(report(region()));
  const view = core.placement.view();
  expect(checkRegion(core.getRegionById(100)!, view) !== undefined).toBe(isTaken);
});

test.each([
  { freeGiB: [30, 30], target: undefined },
  { freeGiB: [25, 35], target: 2 },
])('replicas follow the free space of disks, but not its swings: $freeGiB GiB', async ({ freeGiB, target }) => {
  const { core } = await openCore(new SimulatedWorld(1).createRuntime('scheduler'));
  await core.bootstrap(store(1), region());
  await core.putStore(store(2));
  await core.control.changeSettings({ maxReplicas: 1 });
  core.regionHeartbeat(report(region()));
  // Another program writes and removes half a GiB, and the two stores look at different moments.
  for (const beat of [0, 1]) {
    for (const storeId of [1, 2]) {
      const available = (freeGiB[storeId - 1]! + ((beat + storeId) % 2) / 2) * 2 ** 30;
      core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId, available, capacity: 100 * 2 ** 30 }));
    }
  }
  const plan = balanceRegion.run(core.placement.view(), () => {});
  expect(plan?.steps[0]).toEqual(
    target && expect.objectContaining({ peer: expect.objectContaining({ storeId: target }) }),
  );
});

test('a learner that lags on a silent, leaving store is removed, and holds up no other removal', async () => {
  const core = await threeStores([3]);
  const learner = { ...peer(103, 3), role: metapb.PeerRole.Learner };
  for (const id of [1, 3]) await core.removeStore(id);
  const heartbeat = report(region({ peers: [peer(101, 1), learner], confVer: 9 }));
  core.regionHeartbeat({ ...heartbeat, pendingPeers: [learner] });
  const plan = checkReplicas(core.getRegionById(100)!, core.placement.view(), () => {});
  expect(plan?.steps).toMatchObject([{ type: 'removePeer', peer: { storeId: 3 } }]);
});

test('the removal of a store ends the operators that bring it a replica', async () => {
  const core = await threeStores([]);
  await core.putStore(store(4));
  core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId: 4 }));
  const { operator } = await core.orderOperator(100, { type: 'addPeer', storeId: 4 });
  await core.retireStore(4);
  expect(core.getOperatorById(operator.id)?.status).toBe(schedulerpb.OperatorStatus.CANCEL);
});

test('the explanation of a region names a silent store, and how to have its replica replaced', async () => {
  const core = await threeStores([3]);
  await core.control.changeSettings({ maxReplicas: 3 });
  const notes: string[] = [];
  checkReplicas(core.getRegionById(100)!, core.placement.view(), (note) => notes.push(note()));
  expect(notes).toEqual([expect.stringMatching(/^store 3 does not answer; .* flotilla store remove 3$/)]);
});

const ofRelease = (minor: number) => ({ hasCollections: true, binaryVersion: minor, readyVersion: minor });

test('a store can go back to release 0.9 until all directories are marked, and never to an earlier one', async () => {
  const [runtime, disk] = [new SimulatedWorld(1).createRuntime('scheduler'), new MemoryDisk()];
  const { core, engine } = await openCore(runtime, disk);
  await core.bootstrap({ ...store(1), ...versionFieldsOf(6) }, region());
  await core.putStore({ ...store(2), ...versionFieldsOf(7) });
  await core.putStore({ ...store(1), ...ofRelease(9) });
  await expect(core.putStore({ ...store(1), ...ofRelease(8) })).rejects.toThrow(/runs release 0\.8, .* 0\.9 first/);
  await expect(core.putStore({ ...store(1), hasCollections: true })).rejects.toThrow('runs release 0.4 or earlier');
  await expect(core.putStore(store(1))).rejects.toThrow('upgrade it to release 0.9 or later');
  core.storeHeartbeat(schedulerpb.StoreStats.create({ storeId: 1, ...versionFieldsOf(7) }));
  await expect(core.putStore({ ...store(3), ...ofRelease(9) })).rejects.toThrow('upgrade it to release 0.10 or later');
  // Store 1 is down when the scheduler starts again.
  await core.close();
  await engine.close();
  const { core: next } = await openCore(runtime, disk);
  await expect(next.putStore({ ...store(3), ...ofRelease(9) })).rejects.toThrow('upgrade it to release 0.10 or later');
});

test('the record of an older store counts as version 9, except while that store still runs', async () => {
  const world = new SimulatedWorld(1);
  const { core } = await openCore(world.createRuntime('scheduler'), new MemoryDisk());
  await core.bootstrap({ ...store(1), ...ofRelease(6) }, region());
  await core.putStore({ ...store(2), ...versionFieldsOf(6) });
  expect(clusterVersionOf(core.getStoreRecords())).toBe(9);
  const heartbeat = schedulerpb.StoreStats.create({ storeId: 1, ...ofRelease(6) });
  expect(() => core.storeHeartbeat(heartbeat)).toThrow('store 1 runs release 0.6');
  expect(clusterVersionOf(core.getStoreRecords())).toBe(6);
  await world.advance(120_000);
  expect(clusterVersionOf(core.getStoreRecords())).toBe(9);
});

test.each([
  ['0.8', ofRelease(8)],
  ['0.4', { hasCollections: true }],
])(
  'a stopped cluster of release %s takes its upgraded stores back, and no store of that release',
  async (release, told) => {
    const [runtime, disk] = [new SimulatedWorld(1).createRuntime('scheduler'), new MemoryDisk()];
    const older = (id: number) => metapb.Store.create({ ...store(id), ...told });
    const first = await openCore(runtime, disk);
    await first.core.bootstrap(older(1), region());
    await first.core.close();
    const batch = first.engine.batch();
    for (const id of [2, 3]) batch.put(layoutKeys.store(id), metapb.Store.encode(older(id)));
    await first.engine.write(batch, { sync: true });
    await first.engine.close();

    const { core } = await openCore(runtime, disk);
    const scheduler = { getAllStores: async () => core.getStoreRecords() };
    expect(core.getStoreRecords()).toHaveLength(3);
    for (const id of [2, 1, 3]) {
      await refuseOlderCluster(scheduler, undefined, id);
      await expect(core.putStore(older(id))).rejects.toThrow(`store ${id} runs release ${release}`);
      await core.putStore({ ...store(id), ...versionFieldsOf(6) });
      expect([clusterVersionOf(core.getStoreRecords()), reachableVersionOf(core.getStoreRecords())]).toEqual([
        9,
        id === 3 ? 10 : 9,
      ]);
    }
  },
);
