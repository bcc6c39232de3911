export { DatabaseSnapshot, DatabaseTransaction } from './collection-readers.ts';
export type { CollectionOptions } from './entries/collection-shape.ts';
export type { IndexOptions } from './indexes/index-calls.ts';
export type { MigrationSteps } from './migration/migration-calls.ts';
export { hearRetries } from './watch/collection-watch.ts';
