const mib = 1024 * 1024;

/**
 * The sizes of a store's caches and pages. No answer depends on them, only its cost. The simulation draws them tiny or turns them off,
 * so that its few keys reach the code that large data reach.
 */
export const defaultTransactionLimits = {
  /** Keys in each of the two generations of `KnownKeys`, at about 200 bytes a key; 0 turns that cache off. */
  knownKeys: 65_536,
  knownLocks: 8_192,
  /** Bytes of the known keys' newest write records: a power of two, or 0. */
  knownWriteBytes: 16 * mib,
  /** Keys in all `KeyLists`, where a long key counts as several; 0 turns the lists off. The default is what `KnownKeys` is sure to hold. */
  listedKeys: 65_536,
  /** A scan of fewer keys, such as that for the head of a queue, gains nothing from a list. */
  minKeysPerList: 4,
  /** A list that has grown beyond this is forgotten, since each new key moves half of it. */
  maxKeysPerList: 8_192,
  /** A scan that follows lists holds up the store's thread, and so stops after this many keys. */
  keysPerListedScan: 1_024,
  /** The `DeadRanges` of a region; 0 turns them off. */
  deadRanges: 2_048,
  /** Shorter runs of deleted keys are not worth remembering. */
  minKeysPerDeadRange: 8,
  /** A scan beside more writes than this leaves neither dead ranges nor a list. */
  writesBesideScan: 16_384,
  /** The deletions in a region after which its leader surveys them; fewer cost a scan little. `Infinity` turns surveys off. */
  deletionsPerSurvey: 256,
  /** The versions of a key that a request reads one by one. Older ones are searched for without holding up the thread. */
  walkedVersions: 128,
  /** The most records in the first page that a scan reads from the database. */
  firstPageRecords: 1_024,
  /** A page of records ends once it is as large as this. */
  pageBytes: 256 * 1024,
  /** A scan that may stop does so after passing this many keys, whether they are there or deleted. */
  keysPerScan: 4_096,
  /** A scan ends early, and says so, once its pairs are as large as this. */
  bytesPerScan: 4 * mib,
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
  /** Single writes to collections that share a raft command. */
  writesPerGroup: 256,
  /** The entries in a region's `ExpirySchedule`. At least 2. */
  scheduledExpiries: 65_536,
  expiryMarksPerPage: 512,
  /** Keys whose locks a resolution ends in one step. */
  resolvedKeysPerStep: 64,
  /** Keys whose old versions a garbage collection unlinks in one step, and the records that it deletes in one write. */
  collectedKeysPerStep: 128,
  collectedRecordsPerWrite: 512,
};

/** The sizes of a store's caches and pages; `defaultTransactionLimits` describes each. */
export type TransactionLimits = Readonly<typeof defaultTransactionLimits>;
