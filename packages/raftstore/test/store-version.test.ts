import { firstServedFormat, MemoryEngine, nodeFormats } from '@flotilla/engine';
import { metapb } from '@flotilla/protocol';
import { SimulatedWorld, silentLogger } from '@flotilla/runtime';
import {
  clusterVersionOf,
  currentVersion,
  directoryFormatOf,
  MockScheduler,
  oldestVersion,
  type VersionFields,
  versionFieldsOf,
} from '@flotilla/scheduler-client';
import { expect, test, vi } from 'vitest';
import { openRaftStore } from '../src/open-raft-store.ts';
import { MemorySnapshotDirectory } from '../src/snapshot/memory-snapshot-directory.ts';
import { StoreVersion } from '../src/store-version.ts';

/** A store whose directory has format 6, beside one other store. */
function storeBeside(other: VersionFields) {
  const stores = [versionFieldsOf(6), other].map((fields, place) => metapb.Store.create({ id: place + 1, ...fields }));
  const mark = vi.fn(async (_format: number) => {});
  const version = new StoreVersion({ format: 6, mark }, { getAllStores: async () => stores }, silentLogger);
  return { mark, version };
}

test('the table of versions has the formats that this release serves', () => {
  expect(directoryFormatOf(oldestVersion)).toBe(firstServedFormat);
  expect(directoryFormatOf(currentVersion)).toBe(nodeFormats.latest);
});

test('a directory keeps its format while a store of an earlier release is left', async () => {
  const { mark, version } = storeBeside(metapb.Store.create({ binaryVersion: 9, readyVersion: 9 }));
  expect(await version.advance()).toBe(false);
  expect(mark).not.toHaveBeenCalled();
  expect(version.fields).toEqual(versionFieldsOf(6));
});

test('a store claims the new format only once the mark is durable', async () => {
  const { mark, version } = storeBeside(versionFieldsOf(6));
  mark.mockRejectedValueOnce(new Error('the disk is full'));
  await expect(version.advance()).rejects.toThrow('the disk is full');
  expect(version.fields).toEqual(versionFieldsOf(6));
  expect(await version.advance()).toBe(true);
  expect(mark.mock.calls).toEqual([[7], [7]]);
  expect(version.fields).toEqual(versionFieldsOf(7));
});

test('a store that closes while it asks leaves its directory alone', async () => {
  const { mark, version } = storeBeside(versionFieldsOf(6));
  const advanced = version.advance();
  await version.close();
  expect(await advanced).toBe(false);
  expect(mark).not.toHaveBeenCalled();
});

test.for(['alone', 'beside an older store'])('a store that opens %s raises the cluster version', async (place) => {
  const world = new SimulatedWorld(1);
  const runtime = world.createRuntime('store');
  const scheduler = new MockScheduler(runtime);
  const mark = vi.fn(async (_format: number) => {});
  const other = metapb.Store.create({ id: 99, address: 'other:7410', binaryVersion: 9, readyVersion: 9 });
  if (place !== 'alone') {
    const peers = [metapb.Peer.create({ id: 101, storeId: other.id })];
    scheduler.bootstrap(other, metapb.Region.create({ id: 100, regionEpoch: { confVer: 1, version: 1 }, peers }));
  }
  const settled = async <Result>(work: Promise<Result>): Promise<Result> => {
    let isSettled = false;
    const end = (): void => {
      isSettled = true;
    };
    work.then(end, end);
    await world.runUntil(() => isSettled, 60_000);
    return work;
  };
  const store = await settled(
    openRaftStore({
      runtime,
      config: { storeHeartbeatIntervalMs: 1_000 },
      kvEngine: new MemoryEngine(),
      raftEngine: new MemoryEngine(),
      transport: { send: () => 'unknownStore', sendSnapshot: () => Promise.reject(new Error('alone')) },
      schedulerClient: scheduler.createClient(),
      storeAddress: 'own:7410',
      snapshotDirectory: new MemorySnapshotDirectory(runtime.clock),
      taskWorkers: 'inline',
      directoryFormat: { format: 6, mark },
    }),
  );
  if (place !== 'alone') {
    await world.advance(5_000);
    expect(mark).not.toHaveBeenCalled();
    scheduler.putStore({ ...other, ...versionFieldsOf() });
    expect(clusterVersionOf(scheduler.getAllStores())).toBe(9);
    await world.advance(2_500);
  }
  expect(mark.mock.calls).toEqual([[7]]);
  expect(clusterVersionOf(scheduler.getAllStores())).toBe(currentVersion);
  await settled(store.close());
});
