export { createEngineRegionStorage } from './engine-region-storage.ts';
export type { CatalogSource } from './indexes/schema-versions.ts';
export type { TransactionLimits } from './limits.ts';
export type { ClusterTime } from './memory/region-knowledge.ts';
export { dropSavedDeadRanges } from './memory/saved-tombstone-runs.ts';
export type { WatermarkSource } from './nearby/nearby-reads.ts';
export { createRaftRegionStorage } from './raft-region-storage.ts';
export { type FamilyRecords, isLockRecord, recordsOfPut, toBackupLayout } from './records/backup-records.ts';
export { decodeHead, type Head, versionIn } from './records/head-record.ts';
export { decodeLock, encodeLock, type Lock, type LockKind } from './records/lock-record.ts';
export {
  decodeNewest,
  decodeWrite,
  encodeNewest,
  encodeWrite,
  type Newest,
  type Write,
  type WriteKind,
} from './records/write-record.ts';
export type {
  RecordChange,
  RecordRange,
  RecordReader,
  RecordSnapshot,
  RegionOutcome,
  RegionStorage,
  RegionView,
  WriteOutcome,
} from './region-storage.ts';
export type { TransactionStats } from './transaction-stats.ts';
export { TransactionStore, type TransactionStoreOptions } from './transaction-store.ts';
export { type Arbiter, type KeyRights, VerifiedResolution } from './verified-resolution.ts';
export type { FeedUser } from './watch/client-feed.ts';
