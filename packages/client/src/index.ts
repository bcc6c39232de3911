export { type BackupSize, BackupWriter, backupFormat, backupFraming, writeBackup } from './backup/backup-writer.ts';
export {
  type BackupProgress,
  type BackupSource,
  type BackupTarget,
  backUpCluster,
  HalfRestoredError,
  restoreMarkKey,
} from './backup/cluster-backup.ts';
export type { Items } from './batch-cutter.ts';
export type { CallOptions } from './call-deadline.ts';
export {
  type BatchFailure,
  BatchIncompleteError,
  CancelledError,
  ClientError,
  type ClientErrorCode,
  ClosedError,
  DamagedDataError,
  DeadlineExceededError,
  DeniedError,
  InvalidArgumentError,
  OutcomeUnknownError,
  RegionRefusalError,
  RejectedError,
  UnavailableError,
} from './client-error.ts';
export {
  defaultRawClientConfig,
  type RawClientConfig,
  RawClientConfigError,
  type ReadPreference,
  resolveRawClientConfig,
  testRawClientConfig,
} from './config.ts';
export type { ClusterCut, CutPage } from './cut-reader.ts';
export type { DeletedRange, DeleteRangeOptions } from './delete-range.ts';
export { findStoreAt } from './find-store.ts';
export { FramedStoreChannels, type FramedStoreChannelsOptions } from './framed-store-channels.ts';
export { KeySpace, rawKeyPrefix } from './key-space.ts';
export type { LocalStore, LocalStream } from './local-store.ts';
export {
  createMachineClient,
  type MachineCallOptions,
  type MachineClient,
  type MachineClientOptions,
  type MachineStream,
  type MachineStreamOptions,
} from './machine-client.ts';
export { createRawClient, type RawClientOptions } from './raw-client.ts';
export type { BatchOptions, RawCallOptions } from './raw-options.ts';
export type { ScanOptions } from './raw-scan.ts';
export type { RegionHashReport } from './region-hash.ts';
export type { RawClient, WholeRawClient } from './released.ts';
export type { Pair, ScanRange } from './scan-range.ts';
export type { AttemptOutcome, OpenCommands, StoreChannels, StoreStream, StreamEvent } from './store-channels.ts';
export type { StoreReport } from './store-report.ts';
