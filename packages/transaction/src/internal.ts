export type {
  ChangeCalls,
  ChangeRange,
  ChangesOptions,
  CollectionOptions,
  CollectionSize,
  Commit,
  CommitChange,
  Compared,
  DeclaredBy,
  DeclaredCalls,
  DeclaredCollection,
  DeclaredIndex,
  DeclaredLookups,
  DeclaredReads,
  DeclaredView,
  DeclaredViewBy,
  FieldsOf,
  IndexDeclarations,
  IndexOptions,
  IndexQueries,
  MigrationSteps,
  NoClear,
  Operator,
} from '@flotilla/collection/internal';
export {
  encodeStructured,
  homeOf,
  outsideClosures,
  refusalInClosure,
  refuseInClosures,
  textOfValue,
} from '@flotilla/collection/internal';
export type { FailedJob, Queue, QueueCalls, QueueFactory } from '@flotilla/queue/internal';
export { surveyEachQueue } from '@flotilla/queue/internal';
export { decodedContent, isStructured } from '@flotilla/txn-format';
export { type AbortResult, HolderClient } from './holders/holder-client.ts';
export type { HolderList, HoldingTransaction } from './holders/holder-list.ts';
export { mostLoadSeconds, slowCallMs, usualLoadSeconds } from './load/load-limits.ts';
export { type LoadQuestion, LoadReader } from './load/load-reader.ts';
export type { LoadFigures, LoadOrder, LoadView } from './load/load-view.ts';
export { readableLoad } from './load/readable-load.ts';
export { type PurgeOptions, type PurgeResult, purge } from './purge.ts';
export { collectionSizes, type TransactionClient } from './transaction-client.ts';
export type { JoinCalls } from './transaction-runner.ts';
