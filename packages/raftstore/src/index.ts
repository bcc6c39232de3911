export { DamageError } from '@flotilla/engine';
export type { BackupPairs, StoreBackupSnapshot } from './backup/store-backup-snapshot.ts';
export type { FirstData } from './bootstrap.ts';
export type { LeadershipChange, RegionChange, SnapshotEvent, SplitChange } from './change-feeds.ts';
export type { CommandResult, RegionSnapshot, SnapshotScanOptions } from './command-result.ts';
export {
  defaultRaftStoreConfig,
  type RaftStoreConfig,
  RaftStoreConfigError,
  resolveRaftStoreConfig,
  testRaftStoreConfig,
} from './config.ts';
export type { Inconsistency } from './consistency/inconsistency.ts';
export type { CpuGauge } from './cpu/cpu-gauge.ts';
export { type DiskRoom, type DiskSpace, NodeDiskSpace } from './disk/disk-space.ts';
export { initialIndex } from './initial-state.ts';
export { type LatencySummary, latencyBoundsMs } from './latency-histogram.ts';
export type { LeaderView, LeaderViewOutcome } from './leader-view.ts';
export type { KeySpan } from './load/key-sampler.ts';
export { type CommitExtent, type RequestKind, type RequestMeter, sampledKeyBytes } from './load/replica-cost.ts';
export type { ReplicaSubscription } from './machine/machine-replica.ts';
export type {
  MachineBatch,
  MachineCache,
  MachineLeadership,
  MachineNotes,
  MachineReader,
  MachineSubscription,
  PreparedCall,
  RegionMachine,
  RegionMachineFamily,
  RegionMachineHost,
  RegionMachineKind,
  RegionMachineList,
} from './machine/region-machine.ts';
export type { SubscribeOutcome } from './machine/region-machines.ts';
export type { StoreMetricsSnapshot } from './metrics.ts';
export { checkSnapshotFiles, type SnapshotFault } from './offline/check-snapshots.ts';
export { type GatheredRange, gatherData, planGathering, type Survivor } from './offline/gather-survivors.ts';
export { type ReplayedRegion, type ReplayOptions, replayLogs } from './offline/replay-logs.ts';
export { beginClusterWithData, restartLogs } from './offline/restart-store.ts';
export {
  checkMachineData,
  checkStoreRecords,
  readStoredReplicas,
  type StoredReplica,
} from './offline/stored-replicas.ts';
export { openRaftStore } from './open-raft-store.ts';
export type { OpenRaftStoreOptions, RaftStore, SplitOrder, StoreHealth } from './raft-store.ts';
export { dataDamaged } from './region-error.ts';
export { RegionSnapshotError, type RegionSnapshotErrorCode } from './region-snapshot.ts';
export type { ReplicaView, ReplicaViewOutcome } from './replica-view.ts';
export {
  MemorySnapshotDirectory,
  type SnapshotCrash,
  type SnapshotDiskFault,
  type SnapshotDiskStep,
} from './snapshot/memory-snapshot-directory.ts';
export { NodeSnapshotDirectory } from './snapshot/node-snapshot-directory.ts';
export type { SnapshotDirectory, SnapshotFileInfo, SnapshotFileWriter } from './snapshot/snapshot-directory.ts';
export { SnapshotError, type SnapshotErrorCode } from './snapshot/snapshot-error.ts';
export type { SnapshotReceiver } from './snapshot/snapshot-receiver.ts';
export { RaftStoreError, type RaftStoreErrorCode } from './store-error.ts';
export type { ConsistencyOutcome, RaftStoreHandle } from './store-handle.ts';
export type { DirectoryFormat } from './store-version.ts';
export type { Transport, TransportOutcome } from './transport.ts';
export { gapsBetween } from './unowned-data.ts';
