export {
  durationOf,
  firstTimestampOf,
  lastTimestampAt,
  lastTimestampOf,
  leadOf,
  msBetween,
  physicalMsIn,
  physicalOf,
  physicalPartOf,
  timeOf,
  timestampAfter,
  timestampIn,
  timestampOf,
} from '@flotilla/protocol';
export {
  type Decision,
  expiryRule,
  incremented,
  type Rule,
  ruleOf,
  type StoredEntry,
} from './entry-rules.ts';
export {
  contentOf,
  contentStartOf,
  entryValue,
  expiryOf,
  hasTimeToLive,
  maxContentBytes,
  numberIn,
  storedValue,
  withContent,
  withFixedExpiry,
} from './entry-value.ts';
export { foldCase } from './indexes/case-folding.ts';
export { bytesOfKind, decodeField, type RowField, TimePlace, unordered } from './indexes/field-bytes.ts';
export { conditionOf, fieldOfCondition } from './indexes/field-condition.ts';
export { FormerWriters } from './indexes/former-writers.ts';
export {
  type Backfill,
  type BuildFailure,
  catalogFormat,
  catalogFormatOf,
  catalogLimits,
  collectionOfSchemaChange,
  decodeCatalog,
  decodeSchemaChange,
  encodeCatalog,
  encodeSchemaChange,
  type IndexCatalog,
  indexMismatch,
  isHiddenFromFormer,
  isRebuild,
  maxCollectionNameLength,
  mismatchField,
  type SchemaChange,
  type StoredIndex,
} from './indexes/index-catalog.ts';
export { decodedContent, valueAt } from './indexes/index-field.ts';
export { type FieldCondition, type FieldKind, type IndexKind, plainField } from './indexes/index-kind.ts';
export {
  type IndexedEntry,
  IndexRows,
  indexedEntry,
  maxRowsPerEntry,
  type Row,
  rowsPrefixOf,
  type StoredPair,
} from './indexes/index-rows.ts';
export { addChangedRows, type ChangedRows, type RowChange } from './indexes/row-changes.ts';
export { type RowRange, RowSelection } from './indexes/row-selection.ts';
export { targetsOfRows } from './indexes/row-targets.ts';
export { isDisplacedTime, type RowTraits, unnotedTraitsOf } from './indexes/row-traits.ts';
export {
  currentRowsFormat,
  hasCurrentRows,
  markedVersion,
  type RowsFormat,
  rowsFormatOf,
  unmarkedVersion,
} from './indexes/rows-format.ts';
export {
  clusterKeyOf,
  compareAsClusterKey,
  encodeKey,
  encodeVersionedKey,
  holdsKey,
  holdsRange,
  isVersionKey,
  keyAfterVersions,
  pooledUserKeyOf,
  transactionKeyEnd,
  transactionKeyStart,
  userKeyOf,
  versionKeyOf,
  versionOf,
} from './key-encoding.ts';
export { type KeyCommit, packCommits, unpackCommits } from './packed-commits.ts';
export {
  hasNumberText,
  isGivenRawJson,
  isNumberText,
  isRounded,
  type NumberText,
  numberTextOf,
  parseKeepingNumbers,
  roundingReason,
} from './patches/number-text.ts';
export { absentReason, applyPatch, isPatchPath, type Patch, type PatchRefusal, type Sum } from './patches/patch.ts';
export { mayMeanAbsence, packPatches, patchStored, type SentPatch, unpackPatches } from './patches/stored-patch.ts';
export { queueCollectionPrefix } from './queue-name.ts';
export { maxBatchGets, maxBatchScans } from './read-batch.ts';
export { type NamedRange, type ReservationPlace, ReservationQueue, type ReservedKeys } from './reservation-queue.ts';
export { RowWorkError } from './row-work-error.ts';
export {
  type BestRows,
  type Ordering,
  rowAsJson,
  type SortedRow,
  type SortField,
  sortedRowRule,
  sortFieldOf,
} from './rows/best-rows.ts';
export { type Condition, ConditionBudget, decodeCondition, encodeCondition } from './rows/condition.ts';
export { fieldOf } from './rows/field-column.ts';
export {
  type FieldReaders,
  fieldTestOf,
  matcherOf,
  type PathCondition,
  rowTestOf,
  valueMatcherOf,
  valueReaders,
} from './rows/matcher.ts';
export { packPairs, unpackPairs } from './rows/packed-pairs.ts';
export { PushdownSelection, type RowOrder } from './rows/pushdown-selection.ts';
export { type RowCondition, rowConditionOf, rowFieldsReaderOf } from './rows/row-condition.ts';
export { rowWorkLimits } from './rows/row-work.ts';
export { type GroupOrder, type GroupTotals, groupReaderOf, Totals } from './rows/totals.ts';
export {
  countOnly,
  decodeTotalsSpec,
  encodeTotalsSpec,
  type Grouping,
  maxTimeZoneLength,
  type TotalsSpec,
} from './rows/totals-spec.ts';
export {
  collectionOfKey,
  describedKey,
  readableTextOf,
  shownEntryKey,
  shownKey,
  shownRowKey,
  shownTransactionalKey,
  tupleTextOf,
  withShownKeys,
} from './shown-key.ts';
export { type Moment, momentOf, mostMsBetween, renewalPeriodMs, renewalsPerRead } from './staleness.ts';
export {
  dateOfSeconds,
  decodeStructured,
  isStructured,
  structuredContent,
  structuredMark,
} from './structured-content.ts';
export { durationUnits, type KeptTemporalName, keptTemporalNameOf, keptTemporalNames } from './temporal-classes.ts';
export {
  earlierOf,
  isShortlyBefore,
  laterOf,
  leaderTimestamp,
  maxTimestamp,
  readTimestamp,
  snapshotTooOld,
  writeTimestamp,
} from './timestamp.ts';
export type { TransactionFate } from './transaction-fate.ts';
export { fitsTuple, type TuplePart, tupleBehind, tuplePartsFrom, tuplePartsOf, tuplePartText } from './tuple-part.ts';
export { comparisonWith } from './values/comparison.ts';
export { comparedContent } from './values/content.ts';
export type { Field } from './values/field.ts';
export { asReadFromJson, asWrittenInJson, parseExactJson } from './values/json-digits.ts';
export {
  type Comparable,
  isComparable,
  type Kind,
  kindOf,
  type OrderedTemporal,
  temporalNames,
} from './values/kind.ts';
export { compareValues, identityOf, nanosecondsOf } from './values/order.ts';
export { fieldAt, hasParts, isFieldPath, isRecord, namesOf, pathOf } from './values/path.ts';
export {
  compareTimes,
  hasOrdinaryYear,
  leastTimeNumber,
  lowNumberReason,
  timeOfField,
  timeOfLimit,
} from './values/time.ts';
export { daysSince1970, mayBeginTime, sortedTextOf, type Time, utcFormBounds, utcFormOf } from './values/time-text.ts';
