export type { CollectionOptions, CollectionSize, IndexOptions, MigrationSteps } from '@flotilla/collection/internal';
export type { FailedJob, Queue, QueueCalls, QueueFactory } from '@flotilla/queue/internal';
export { surveyEachQueue } from '@flotilla/queue/internal';
export { type AbortResult, HolderClient } from './holders/holder-client.ts';
export type { HolderList, HoldingTransaction } from './holders/holder-list.ts';
export { type PurgeOptions, type PurgeResult, purge } from './purge.ts';
export { collectionSizes, type TransactionClient } from './transaction-client.ts';
export type { JoinCalls } from './transaction-runner.ts';
