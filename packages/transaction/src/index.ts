export type { BeginOptions, LockOptions } from './client/begin-options.ts';
export {
  defaultTransactionConfig,
  resolveTransactionConfig,
  type TransactionConfig,
  TransactionConfigError,
} from './client/config.ts';
export type { DataInput, DataOf, TransactionEncoding } from './client/data-codec.ts';
export type { Pair, ReadView, ScanOptions } from './client/read-view.ts';
export type { Transaction, TransactionBody } from './client/transaction.ts';
export {
  createTransactionClient,
  type SnapshotOptions,
  type TransactionClient,
  type TransactionClientOptions,
  type TransactionOptions,
} from './client/transaction-client.ts';
export { TransactionError, type TransactionErrorCode } from './client/transaction-error.ts';
export type { Collection } from './client/version-collector.ts';
export {
  clusterKeyOf,
  encodeKey,
  encodeVersionedKey,
  userKeyOf,
  versionKeyOf,
  versionOf,
} from './key-encoding.ts';
export { maxTimestamp, physicalOf, timestampOf } from './timestamp.ts';
