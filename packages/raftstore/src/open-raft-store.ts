import { RaftLogStore } from '@flotilla/engine';
import { bootstrapStore, resumeStore } from './bootstrap.ts';
import { resolveRaftStoreConfig } from './config.ts';
import { settleDamage, verifyOwnRecords } from './damage/damage-at-start.ts';
import { type DiskSpace, NodeDiskSpace } from './disk/disk-space.ts';
import { loadRegions } from './load-regions.ts';
import { MachineKinds } from './machine/machine-kinds.ts';
import type { OpenRaftStoreOptions, RaftStore } from './raft-store.ts';
import { RunningStore } from './running-store.ts';
import { NodeSnapshotDirectory } from './snapshot/node-snapshot-directory.ts';
import { deleteUnownedData } from './unowned-data.ts';

/**
 * Opens a store: gives it an identity in its cluster if it has none, makes the first region if nobody has, loads and checks
 * what it has, and starts.
 *
 * @throws {RaftStoreError} with code `clusterMismatch`, `notEmpty` or `corrupted`.
 * @throws {CorruptedRecordError} naming the place of a damaged log record.
 * @throws {DamageError} if the store's own records are damaged, or the region of a state machine.
 * @throws {RaftStoreConfigError} with code `invalidConfig`.
 * @throws {SchedulerError} when the scheduler cannot be reached.
 */
export async function openRaftStore(options: OpenRaftStoreOptions): Promise<RaftStore> {
  const config = resolveRaftStoreConfig(options.config);
  const { kvEngine, schedulerClient, snapshotDirectory, storeAddress, firstData, signal } = options;
  const logStore = new RaftLogStore(options.raftEngine);
  await verifyOwnRecords(kvEngine);
  const bootstrapped = await (options.isDetached === true ? resumeStore : bootstrapStore)({
    kvEngine,
    logStore,
    client: schedulerClient,
    storeAddress,
    labels: options.labels,
    etcdMember: options.etcdMember,
    firstData,
    directoryFormat: options.directoryFormat,
    runtime: options.runtime,
    signal,
  });
  const directory =
    typeof snapshotDirectory === 'string' ? new NodeSnapshotDirectory(snapshotDirectory) : snapshotDirectory;
  await directory.removeUncommitted();
  const regions = await loadRegions(kvEngine, logStore);
  await deleteUnownedData(
    kvEngine,
    regions.map(({ region }) => region),
  );
  await settleDamage(kvEngine, regions, new MachineKinds(options.machines ?? []));
  const diskSpace = options.diskSpace ?? diskSpaceOf(options);
  const store = new RunningStore({ ...options, ...bootstrapped, config, logStore, directory, diskSpace });
  await store.checkDisk();
  store.start(regions);
  return store;
}

function diskSpaceOf({ kvEngine, raftEngine }: OpenRaftStoreOptions): DiskSpace | undefined {
  const paths = [kvEngine.path, raftEngine.path].filter((path) => path !== undefined);
  return paths.length === 0 ? undefined : new NodeDiskSpace(paths);
}
