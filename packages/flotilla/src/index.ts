export type { BackupProgress, BackupSize } from '@flotilla/client';
export type { Lock } from '@flotilla/coordination';
export { type CloseOptions, FlotillaError } from '@flotilla/runtime';
export {
  type BatchWrite,
  type Change,
  type ChangeWithPrevious,
  type CollectionOptions,
  ConditionError,
  DuplicateError,
  type Entry,
  type EntryRange,
  type ExpiryOptions,
  type FailedJob,
  type Index,
  type IndexCheck,
  type IndexedCollection,
  type IndexField,
  type IndexInfo,
  type IndexOptions,
  type IndexRange,
  type IndexScan,
  type Job,
  type JobError,
  type JobInfo,
  type JobOptions,
  type JobRange,
  type KeyCollection as Collection,
  type KeyRange,
  type ListedJob,
  type MigrateOptions,
  type MigrationStep,
  type MigrationSteps,
  type NewJob,
  type Page,
  type PageOptions,
  PermanentError,
  type Queue,
  type QueueCounts,
  type QueueWorker,
  type RunningJob,
  type Schedule,
  TransactionError,
  type TupleKey,
  type ValueCodec,
  type WatchOptions,
  type WholeIndexOptions,
  type WholeIndexRange,
  type WholeIndexScan,
  type WholeMigrationSteps,
  type WholeQueue,
  type WorkOptions,
} from '@flotilla/transaction';
export type { ArchiveOptions } from './archive-options.ts';
export type { BackupOptions } from './backup.ts';
export { type ConnectOptions, connect } from './connect.ts';
export type { ByteView, CallOptions, Database, DeletePrefixOptions, Pair, ScanRange, TextOrBytes } from './database.ts';
export { NotTextError } from './not-text-error.ts';
export { type OpenOptions, open } from './open.ts';
export type { ReadyOptions } from './ready.ts';
export { type RestoreOptions, type RestoreProgress, type RestoreResult, restore } from './restore.ts';
export type { ManualTransaction, Snapshot, Transaction } from './transaction-types.ts';
