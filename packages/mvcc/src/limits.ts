import { getHeapStatistics } from 'node:v8';

const mib = 1024 * 1024;

/**
 * The sizes of a store's caches and pages. No answer depends on them, only its cost. The simulation draws them tiny or turns them off,
 * so that its few keys reach the code that large data reach.
 */
export const defaultTransactionLimits = {
  /** The row cache of all regions of a store, which lies in V8's heap; 0 turns it off. */
  rowBytes: Math.min(64 * mib, Math.floor(getHeapStatistics().heap_size_limit / 16)),
  /** The rows of a larger commit are not kept, since a load would only push out the rows that are in use. */
  rowsPerCommit: 256,
  /** A page of the row cache is split beyond this many rows. At least 2. */
  rowsPerPage: 256,
  /** A page is loaded with at least this many rows, where its range has them. At least 1. */
  leastRowsPerLoad: 32,
  /** A scan for more pairs than this neither reads nor fills the row cache; 0 turns pages off. */
  rowsPerScan: 257,
  /** The deleted keys that a scan of the row cache passes, and the records that it reads one by one. With more it reads the database. */
  detoursPerScan: 128,
  /** With 1 a leader compares what the row cache gives with the records, to assert that they agree. Only tests pay for this. */
  auditsRows: 0,
  /** The `LockedKeys` of a region, and the locks and marks that its leader reads only to learn them; 0 turns them off. */
  lockedKeys: 65_536,
  /** A leader reads its region's locks at this request, so that a region that is hardly used is spared the pass. */
  requestsBeforeLockedKeys: 16,
  /** The `TombstoneRuns` of a region; 0 turns them off. */
  deadRanges: 2_048,
  /** Shorter runs of deleted keys are not worth remembering. */
  minKeysPerDeadRange: 8,
  /** The tombstone runs that a region keeps in its data for its next leader, and the keys that make a run worth keeping. */
  savedDeadRanges: 32,
  minKeysPerSavedRange: 256,
  /** A scan beside more writes than this leaves no tombstone runs. */
  writesBesideScan: 16_384,
  /** The deletions in a region after which its leader scans them in the background; fewer cost a scan little. `Infinity` turns that off. */
  deletionsPerSurvey: 256,
  /** The versions of a key that a request reads one by one. Older ones are searched for without holding up the thread. */
  walkedVersions: 128,
  /** The commits that a store remembers from its searches through long histories, for the repetitions of other writes to the same keys. */
  passedCommits: 65_536,
  /** The most records in the first page that a scan reads from the database. */
  firstPageRecords: 1_024,
  /** A page of records ends once it is as large as this. */
  pageBytes: 256 * 1024,
  /** A scan that may stop does so after passing this many keys, whether they are there or deleted. */
  keysPerScan: 4_096,
  /** A scan that may stop also does so after this time, since on a busy store a whole page could outlast each of the client's attempts. */
  scanMs: 500,
  /** Long values that lie far apart are read by so many gets at once, in one round trip to LevelDB's thread. Some may be read in vain. */
  valuesReadTogether: 32,
  /** A scan ends early, and says so, once its pairs are as large as this. */
  bytesPerScan: 4 * mib,
  /** The column cache of all regions of a store, at about 10 bytes a row and 2 to 10 more for each column; 0 turns it off. */
  columnBytes: 128 * mib,
  /** The rows of a new chunk, at most 16,384. A range with fewer than `minRowsPerChunk` is read each time. */
  rowsPerChunk: 4_096,
  minRowsPerChunk: 256,
  /** A chunk is dropped once more of its keys have changed since its last query. */
  changedKeysPerChunk: 1_024,
  /** The latest changes of a chunk behind which an older snapshot can still use that chunk. */
  foldedKeysPerChunk: 64,
  /** The keys of a chunk that a query reads one by one, because they are locked, expired or unusual. With more it takes the row path. */
  rowReadsPerChunk: 256,
  /** A query, on columns or on rows, lets other work run after this time. */
  cachedSliceMs: 2,
  /** The entries and the catalog that a lookup gets with its rows, which holds up the thread; 0 turns that off. */
  followedRows: 257,
  /** The commits in a block of a `CommitList`. */
  commitsPerBlock: 256,
  /** The most bytes of the blocks of a watched region. */
  watchedCommitBytes: 32 * mib,
  /** The commits that a region without watchers is sure to keep, for a watch that is just beginning. At least 1. */
  unwatchedCommits: 512,
  /** Bytes of all of a store's history indexes. */
  historyBytes: 64 * mib,
  /** One request takes a `HistoryIndex` forward by `historyPagesPerStep` pages of this many records. */
  historyPageRecords: 256,
  historyPagesPerStep: 24,
  /** One request of a watch reads up to twice as many changes, which holds up the thread. */
  changesPerRead: 512,
  changeBytesPerRead: 2 * mib,
  /** The open locks that one answer to a watch reports. */
  locksPerRead: 256,
  /** The memory of all subscriptions at a store, at about 600 bytes each. Further watches poll; 0 turns feeds off. */
  subscriptionBytes: 128 * mib,
  /** The changes that wait for the reader of one feed, and of all feeds. Further ones are left out, and their watches read them. */
  feedBytes: 2 * mib,
  allFeedBytes: 64 * mib,
  /** The records that a leader reads in one turn for subscriptions that begin. A watch that is further behind reads its changes itself. */
  backlogRecords: 16_384,
  /** The most of a raft log that a new leader reads to find what a subscription has missed; 0 turns that off. */
  backlogLogBytes: 8 * mib,
  /** The requests that read without a quorum after a confirmation of their snapshot; 0 turns `ConfirmedSnapshots` off. */
  readsPerConfirmation: 64,
  /** The ranges of a commit that its leader reads although it remembers them to be untouched, to assert that. Only tests pay for this. */
  auditedRanges: 0,
  /** Single writes to collections that share a raft command. */
  writesPerGroup: 256,
  /** The entries that one request of a `clear` visits, and that share a raft command. */
  clearedPerRequest: 1_024,
  /** The fewest keys whose heads `PageHeads` reads together. At least 1. */
  keysPerHeadRead: 32,
  /** The records that `PageHeads` reads to learn how many stored keys lie among those of a page. At least 1. */
  probedRows: 64,
  /** The records of a dropped index that one request removes. */
  removedPerRequest: 2_048,
  /** The work of one step on the rows of single writes, in bytes as `StepRows` counts them; 0 leaves all rows to transactions. */
  rowBytesPerStep: mib,
  /** The entries in a region's `ExpirySchedule`, which takes more once a region with millions has used them up. At least 2. */
  scheduledExpiries: 65_536,
  expiryMarksPerPage: 512,
  /** Keys whose locks a resolution ends in one step. */
  resolvedKeysPerStep: 64,
  /** Keys that a garbage collection latches in one step, and the records that it deletes in one write. */
  collectedKeysPerStep: 512,
  collectedRecordsPerWrite: 512,
  /** The records that a garbage collection passes in one snapshot, which keeps in memory all that is changed meanwhile. */
  recordsPerStretch: 4_096,
  /** The `KnownGarbage` of all regions of a store, at about 17 to 38 bytes a version; 0 turns that off. */
  garbageBytes: 64 * mib,
  /** A block of a `GarbageList` before it is compressed. A collection rests after each block. */
  garbageBlockBytes: 24 * 1024,
};

/** The sizes of a store's caches and pages; `defaultTransactionLimits` describes each. */
export type TransactionLimits = Readonly<typeof defaultTransactionLimits>;
