export { type Waiter, WaitQueue } from './admission/wait-queue.ts';
export { type BackupSize, BackupWriter, backupFormat, backupFraming, writeBackup } from './backup/backup-writer.ts';
export {
  type BackupProgress,
  type BackupSource,
  type BackupTarget,
  backUpCluster,
  HalfRestoredError,
  restoreMarkKey,
} from './backup/cluster-backup.ts';
export type { BackupPage, BackupSnapshot } from './backup-snapshot-reader.ts';
export type { Items } from './batch-cutter.ts';
export type { CallOptions } from './call-deadline.ts';
export { refusedError } from './call-failure.ts';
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
  overloadedError,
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
} from './config.ts';
export type { DeletedRange, DeleteRangeOptions } from './delete-range.ts';
export { findStoreAt } from './find-store.ts';
export { FramedStoreChannels, type FramedStoreChannelsOptions } from './framed-store-channels.ts';
export { KeySpace, rawKeyPrefix } from './key-space.ts';
export type { LeaderReads, LocalSender, LocalStore, LocalStream } from './local-store.ts';
export {
  createMachineClient,
  type MachineCallOptions,
  type MachineClient,
  type MachineClientOptions,
  type MachineStream,
  type MachineStreamOptions,
} from './machine-client.ts';
export type { RecordedData, SlowCall } from './observe/call-facts.ts';
export { CallObserver } from './observe/call-observer.ts';
export { type CallPlan, errorTypeOf, type Operation } from './observe/call-plan.ts';
export { type CallRecord, currentCall, during, withinCall } from './observe/call-record.ts';
export { databaseSpans, spanKindOf } from './observe/call-spans.ts';
export { CallTallies, type CallTally, durationBoundsMs } from './observe/call-tallies.ts';
export { namingCaller } from './observe/caller-stack.ts';
export {
  type CallPlans,
  CallSubject,
  listedRows,
  observeAs,
  observed,
  observeMethods,
  oneRow,
  subjectOf,
} from './observe/observed-methods.ts';
export { optionCheck } from './option-check.ts';
export { createRawClient, type RawClient, type RawClientOptions } from './raw-client.ts';
export type { BatchOptions, RawCallOptions } from './raw-options.ts';
export type { ScanOptions } from './raw-scan.ts';
export { firstChoice } from './region-cache.ts';
export type { RegionHashReport } from './region-hash.ts';
export type { Pair, ScanRange } from './scan-range.ts';
export type { AttemptOutcome, OpenCommands, StoreChannels, StoreStream, StreamEvent } from './store-channels.ts';
export { askStores, type StoreReport } from './store-report.ts';
