export { maxTimestamp } from '../timestamp.ts';
export { createEngineRegionStorage } from './engine-region-storage.ts';
export { decodeLock, encodeLock, type Lock, type LockKind } from './lock-record.ts';
export { maxRecordKeyBytes, type OpenTransactionStoreOptions, openTransactionStore } from './open-transaction-store.ts';
export type { ClusterTime } from './region-knowledge.ts';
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
export type { TransactionFigures } from './transaction-figures.ts';
export { TransactionStore, type TransactionStoreOptions } from './transaction-store.ts';
export {
  decodeNewest,
  decodeWrite,
  encodeNewest,
  encodeWrite,
  type Newest,
  type Write,
  type WriteKind,
} from './write-record.ts';
