export type {
  BeginOptions,
  Collection,
  DataInput,
  DataOf,
  FenceHolder,
  GarbageCollectionResult,
  LockOptions,
  Pair,
  ReadView,
  ScanOptions,
  Transaction,
  TransactionBody,
  TransactionEncoding,
} from '@flotilla/txn-client';
export {
  defaultTransactionConfig,
  resolveTransactionConfig,
  type SchemaIssue,
  type TransactionConfig,
  TransactionConfigError,
  TransactionError,
  type TransactionErrorCode,
} from '@flotilla/txn-client';
export {
  clusterKeyOf,
  encodeKey,
  encodeVersionedKey,
  maxTimestamp,
  physicalOf,
  timestampOf,
  userKeyOf,
  versionKeyOf,
  versionOf,
} from '@flotilla/txn-format';
export type { CollectionCallOptions } from './collection/call-options.ts';
export type {
  BatchWrite,
  Change,
  Collection as KeyCollection,
  CollectionFactory,
  Condition,
  Entry,
  EntryRange,
  ExpiryOptions,
  IndexedCollection,
  KeyRange,
  WatchOptions,
  WholeCollectionFactory,
} from './collection/collection-calls.ts';
export type { CollectionCalls, Snapshot, WholeCollectionCalls } from './collection/collection-readers.ts';
export type { CollectionOptions, WholeCollectionOptions } from './collection/collection-shape.ts';
export type { CollectionView, TransactionCollection } from './collection/collection-view.ts';
export { ConditionError } from './collection/condition-error.ts';
export { structuredText } from './collection/structured-value.ts';
export { decodeTuple, encodeTuple, type TupleKey } from './collection/tuple-key.ts';
export type { ValueCodec } from './collection/value-codec.ts';
export type { ValueSchema } from './collection/value-schema.ts';
export { DuplicateError } from './indexes/duplicate-error.ts';
export { fieldOfText, textOfField } from './indexes/field-text.ts';
export type {
  Index,
  IndexCheck,
  IndexInfo,
  IndexOptions,
  IndexPart,
  IndexPath,
  IndexProgress,
  IndexRange,
  IndexScan,
  IndexValue,
} from './indexes/index-calls.ts';
export { indexFieldsOf } from './indexes/index-row.ts';
export { type KeyPlaces, type KeySearchOptions, searchKey } from './key-search.ts';
export type {
  FailedJob,
  FailedRange,
  Job,
  JobOptions,
  NewJob,
  Queue,
  QueueCalls,
  QueueCounts,
  QueueFactory,
  QueueWorker,
  TransactionQueue,
  WorkOptions,
} from './queue/queue-calls.ts';
export { queueCollectionPrefix } from './queue/queue-records.ts';
export { type SurveyedQueue, surveyQueues } from './queue/queue-survey.ts';
export {
  createTransactionClient,
  type IndexingClient,
  type SnapshotOptions,
  type TransactionClient,
  type TransactionClientOptions,
  type TransactionOptions,
  type WholeTransactionClient,
} from './transaction-client.ts';
