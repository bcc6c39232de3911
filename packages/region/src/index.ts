export {
  collectionNameIn,
  collectionOfCatalog,
  collectionOfEntry,
  collectionOfIndexRange,
  collectionPrefix,
  entriesEnd,
  entriesPrefix,
  fenceKey,
  indexCatalogKey,
  indexJobKey,
  indexJobsPrefix,
  indexOfRow,
  indexRowsPrefix,
  isEntryKey,
  isIndexKey,
  isReservedKey,
  isReservedRange,
  lockNameOfFence,
  ownerPrefixLength,
  reservedEnd,
  reservedStart,
  rewriteKey,
  splitEntryKey,
} from './collection-key.ts';
export {
  compareKeys,
  endsAfter,
  hasPrefix,
  intersectionOf,
  isKeyInRegion,
  isStrictlyWithin,
  type KeyRange,
  keyBefore,
  keyOfText,
  keyText,
  overlap,
  prefixEnd,
  successorOf,
} from './key-range.ts';
export {
  allGroupsRange,
  groupOfKey,
  groupOfRange,
  groupRange,
  type MachineGroup,
  machineCollectionPrefix,
} from './machine-key.ts';
export { findPeer, findPeerOnStore, isInitialized, isJoint, mayLead, withLaterEpoch } from './region.ts';
export { epochOf, isEpochStale, isSameEpoch } from './region-epoch.ts';
export { type RegionEntry, RegionTree } from './region-tree.ts';
export { isSnapshotHold, maxHeldMs, readSnapshotHold, snapshotHoldPrefix } from './snapshot-hold-record.ts';
export { createKeyTextMap, createSortedMap, type KeyTextMap, type SortedMap } from './sorted-map.ts';
export {
  isForTransactions,
  mayBeBound,
  transactionalKeyLength,
  transactionalKeyPrefix,
  withoutVersion,
} from './versioned-key.ts';
