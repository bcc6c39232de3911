export type { QueryableCollection } from './collection-calls.ts';
export { DatabaseSnapshot, DatabaseTransaction } from './collection-readers.ts';
export type { CollectionOptions } from './entries/collection-shape.ts';
export type { IndexOptions, QueryableIndex } from './indexes/index-calls.ts';
export type { MigrationSteps } from './migration/migration-calls.ts';
export { allOf, anyOf, gt, gte, has, lt, lte, not, oneOf, startsWith } from './rows/operators.ts';
export type { GroupBy, Where } from './rows/where-calls.ts';
export { hearRetries } from './watch/collection-watch.ts';
