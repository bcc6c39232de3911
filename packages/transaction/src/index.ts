export type { BeginOptions, LockOptions } from './client/begin-options.ts';
export {
  defaultTransactionConfig,
  resolveTransactionConfig,
  type TransactionConfig,
  TransactionConfigError,
} from './client/config.ts';
export type { DataInput, DataOf, TransactionEncoding } from './client/data-codec.ts';
export type { FenceHolder } from './client/fences.ts';
export type { Pair, ReadView, ScanOptions, Snapshot } from './client/read-view.ts';
export type { CollectionCalls, Transaction, TransactionBody } from './client/transaction.ts';
export {
  createTransactionClient,
  type SnapshotOptions,
  type TransactionClient,
  type TransactionClientOptions,
  type TransactionOptions,
  type WholeTransactionClient,
} from './client/transaction-client.ts';
export { TransactionError, type TransactionErrorCode } from './client/transaction-error.ts';
export type { Collection, GarbageCollectionResult } from './client/version-collector.ts';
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
  KeyRange,
  WatchOptions,
} from './collection/collection-calls.ts';
export type { CollectionOptions } from './collection/collection-shape.ts';
export type { CollectionView, TransactionCollection } from './collection/collection-view.ts';
export { ConditionError } from './collection/condition-error.ts';
export { type KeyPlaces, type KeySearchOptions, searchKey } from './collection/key-search.ts';
export { decodeTuple, encodeTuple, type TupleKey } from './collection/tuple-key.ts';
export type { ValueSchema } from './collection/value-codec.ts';
export {
  clusterKeyOf,
  encodeKey,
  encodeVersionedKey,
  userKeyOf,
  versionKeyOf,
  versionOf,
} from './key-encoding.ts';
export { maxTimestamp, physicalOf, timestampOf } from './timestamp.ts';
