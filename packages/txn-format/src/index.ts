export { clearingRule, expiryRule, type Rule, type Ruling, ruleOf, type StoredEntry } from './entry-rules.ts';
export { contentOf, entryValue, expiryOf, numberIn, stamped, storedValue, withContent } from './entry-value.ts';
export {
  type Backfill,
  type BuildFailure,
  catalogLimits,
  collectionOfSchemaChange,
  decodeCatalog,
  decodeSchemaChange,
  encodeCatalog,
  encodeSchemaChange,
  type IndexCatalog,
  indexMismatch,
  maxCollectionNameLength,
  mismatchField,
  type SchemaChange,
  type StoredIndex,
} from './index-catalog.ts';
export {
  clusterKeyOf,
  encodeKey,
  encodeVersionedKey,
  isVersionKey,
  keyAfterVersions,
  pooledUserKeyOf,
  transactionKeyEnd,
  transactionKeyStart,
  userKeyOf,
  versionKeyOf,
  versionOf,
} from './key-encoding.ts';
export { queueCollectionPrefix } from './queue-name.ts';
export {
  earlierOf,
  isShortlyBefore,
  laterOf,
  maxTimestamp,
  physicalOf,
  readTimestamp,
  snapshotTooOld,
  timestampOf,
  writeTimestamp,
} from './timestamp.ts';
export type { TransactionFate } from './transaction-fate.ts';
