export {
  type CollectionCallOptions,
  callOptions,
  checkOptions,
  checkRange,
  invalid,
  maxSpanMs,
  type ReadOptions,
  shown,
} from './call-options.ts';
export type { Collection, CollectionBase, CollectionFactory, DeclaredCollection, Values } from './collection-calls.ts';
export type { CollectionDependencies } from './collection-dependencies.ts';
export {
  type CollectionCalls,
  DatabaseSnapshot,
  DatabaseTransaction,
  type DeclaredCalls,
  type DeclaredReads,
  joinTransaction,
  type Snapshot,
} from './collection-readers.ts';
export { type CollectionSize, estimateSizes } from './collection-sizes.ts';
export { CollectionView, TransactionCollection } from './collection-view.ts';
export type { BatchWrite, Condition } from './entries/batch-write.ts';
export { type Home, homeOf } from './entries/collection-home.ts';
export { type CollectionOptions, CollectionShape } from './entries/collection-shape.ts';
export { ConditionError } from './entries/condition-error.ts';
export type { Entry } from './entries/entry.ts';
export { deleteEntry } from './entries/entry-change.ts';
export { listCollections, listIndexedCollections } from './entries/entry-ranges.ts';
export { BoundsError, type IncrementOptions } from './entries/increment-bounds.ts';
export { type KeyPage, readKeyPage } from './entries/key-page.ts';
export type { EntryRange, KeyRange } from './entries/key-range.ts';
export type { AddOptions } from './entries/new-key.ts';
export type { Page, PageOptions } from './entries/pager.ts';
export {
  beginOuterRead,
  outside,
  outsideClosures,
  refusalInClosure,
  refuseInClosures,
  runAsClosure,
} from './entries/running-closures.ts';
export { UpdateLines } from './entries/update-lines.ts';
export { parseVersion, versionBehind } from './entries/version.ts';
export { type ExpiryOptions, leastUnixMs } from './entries/write-expiry.ts';
export { isBehindFence } from './entries/write-fence.ts';
export { ConfinedCollection, type ConfinedDependencies } from './indexes/confined-collection.ts';
export type {
  DeclaredBy,
  DeclaredIndex,
  DeclaredLookups,
  DeclaredView,
  DeclaredViewBy,
  FieldsOf,
  IndexDeclarations,
} from './indexes/declared-indexes.ts';
export { DuplicateError } from './indexes/duplicate-error.ts';
export { fieldOfText, fieldsOfTexts, textOfField } from './indexes/field-text.ts';
export type {
  Index,
  IndexBase,
  IndexCheck,
  IndexField,
  IndexFieldInfo,
  IndexInfo,
  IndexLookups,
  IndexOptions,
  IndexPart,
  IndexPath,
  IndexProgress,
  IndexQueries,
  IndexRange,
  IndexScan,
  IndexValue,
  NoClear,
} from './indexes/index-calls.ts';
export { type IndexCopy, indexCopiesIn, indexNamesIn } from './indexes/index-copy.ts';
export { indexAsJson, indexText } from './indexes/index-definition.ts';
export { IndexMaintainer } from './indexes/index-maintainer.ts';
export { rebuildIndexes } from './indexes/rebuild-sweep.ts';
export { removeRetiredRows } from './indexes/retired-rows.ts';
export { nextStepOf, SchemaChangeRunner } from './indexes/schema-change.ts';
export { migrate } from './migration/migration.ts';
export type {
  MigrateOptions,
  MigrationCalls,
  MigrationContext,
  MigrationProgress,
  MigrationResult,
  MigrationStep,
  MigrationSteps,
} from './migration/migration-calls.ts';
export { type TakeBackOptions, takeBackStep } from './migration/step-take-back.ts';
export type { Patch } from './patches/patch-calls.ts';
export type { RewriteOptions, RewriteResult } from './rewrite.ts';
export { RoutedCollection } from './routed-collection.ts';
export type { OrderBy } from './rows/listing-calls.ts';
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
export { path } from './rows/path.ts';
export type { GroupBy, Where } from './rows/where-calls.ts';
export { shellWord } from './shell-word.ts';
export { temporalOperandOf, withTemporalTexts } from './temporal-parts.ts';
export {
  type CollectionKinds,
  type CollectionSample,
  contentOfText,
  keyKindOf,
  kindsOf,
  misfitOf,
  sampleOf,
} from './text/collection-kinds.ts';
export { boundOfTexts, storedFieldsOf } from './text/index-bound-text.ts';
export { keyMisfitAmong, shapeOfKey } from './text/key-shape.ts';
export { orderOfTexts } from './text/order-text.ts';
export { dateOfIso } from './text/time-text.ts';
export { typedJsonOf, valueOfTypedJson } from './text/typed-json.ts';
export { tupleOfText, valueOfText } from './text/value-text.ts';
export { misfitOfWhere, missingFieldOf } from './text/where-misfit.ts';
export { needsQuotes, whereOfTexts } from './text/where-text.ts';
export { encodeStructured, structuredText, textOfValue } from './values/structured-value.ts';
export { temporalOfOperand } from './values/temporal-operand.ts';
export { decodeTuple, encodeTuple, type TupleKey } from './values/tuple-key.ts';
export { bytesOfText, type ValueCodec } from './values/value-codec.ts';
export { isOfBuiltIn, isPlainArray, pathOf, strayKeyOf } from './values/value-flaw.ts';
export type { InputOf, OutputOf, ValueSchema } from './values/value-schema.ts';
export { ChangeFeeds } from './watch/change-feed.ts';
export { hearRetries } from './watch/collection-watch.ts';
export type { ChangeCalls, ChangeRange, ChangesOptions, Commit, CommitChange } from './watch/commit-calls.ts';
export { commitsOf } from './watch/commit-feed.ts';
export type { Change, ChangeWithPrevious, WatchOptions } from './watch/watch-calls.ts';
