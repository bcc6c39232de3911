export type { CollectionOptions, IndexOptions, MigrationSteps } from '@flotilla/collection/internal';
export type { FailedJob, Queue, QueueCalls, QueueFactory } from '@flotilla/queue/internal';
export { type PurgeOptions, type PurgeResult, purge } from './purge.ts';
export type { TransactionClient } from './transaction-client.ts';
export type { JoinCalls } from './transaction-runner.ts';
export { surveyEachQueue } from '@flotilla/queue/internal';
