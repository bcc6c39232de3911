export type { DeclaredCollection, QueryableCollection } from './collection-calls.ts';
export { DatabaseSnapshot, DatabaseTransaction, type DeclaredCalls, type DeclaredReads } from './collection-readers.ts';
export { type CollectionSize, estimateSizes } from './collection-sizes.ts';
export { homeOf } from './entries/collection-home.ts';
export type { CollectionOptions } from './entries/collection-shape.ts';
export { type KeyPage, readKeyPage } from './entries/key-page.ts';
export type {
  DeclaredBy,
  DeclaredIndex,
  DeclaredLookups,
  DeclaredView,
  DeclaredViewBy,
  FieldsOf,
  IndexDeclarations,
} from './indexes/declared-indexes.ts';
export type { IndexOptions, IndexQueries, NoClear, QueryableIndex } from './indexes/index-calls.ts';
export { indexNamesIn } from './indexes/index-copy.ts';
export { removeRetiredRows } from './indexes/retired-rows.ts';
export { nextStepOf } from './indexes/schema-change.ts';
export type { MigrationSteps } from './migration/migration-calls.ts';
export type { Patch } from './patches/patch-calls.ts';
export {
  allOf,
  anyOf,
  type Compared,
  gt,
  gte,
  has,
  lt,
  lte,
  not,
  type Operator,
  oneOf,
  startsWith,
} from './rows/operators.ts';
export type { GroupBy, Where } from './rows/where-calls.ts';
export { outsideClosures, refusalInClosure, refuseInClosures, runAsClosure } from './running-closures.ts';
export { encodeStructured, textOfValue } from './values/structured-value.ts';
export { hearRetries } from './watch/collection-watch.ts';
export type { ChangeCalls, ChangeRange, ChangesOptions, Commit, CommitChange } from './watch/commit-calls.ts';
export { commitsOf } from './watch/commit-feed.ts';
