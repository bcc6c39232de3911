import { firstKeyError, type KeyErrorFields, kvrpcpb } from '@flotilla/protocol';

/** Counts of a store's transactions since it was opened. */
export interface TransactionStats {
  /** Prewrites that locked or committed what they were sent for. */
  readonly prewrites: number;
  /** Transactions that a single request committed. */
  readonly commitsAtOnce: number;
  /** Requests that committed locked keys. */
  readonly commits: number;
  /** Prewrites, locks and checks of reads that came second: another transaction had committed the key. */
  readonly conflicts: number;
  /** Requests that met the lock of another transaction. */
  readonly lockedKeysMet: number;
  /** Transactions that were undone because their client had been silent for too long. */
  readonly abandoned: number;
  /** Keys whose old versions were collected. */
  readonly collectedKeys: number;
  /** Keys whose newest version a garbage collection has moved from the former layout into their head. */
  readonly convertedKeys?: number;
  /** Nearby reads that this store's replicas have answered, that they have refused or left to the leader, and that have waited for a watermark. */
  readonly nearbyReads?: number;
  readonly nearbyRefusals?: number;
  readonly nearbyWaits?: number;
  /** Watermarks that this store's leaders have established for nearby reads. */
  readonly watermarks?: number;
  /** Keys that requests work on, or wait for, at the moment. */
  readonly latchedKeys: number;
  /** Clients that wait for a lock to go, at the moment. */
  readonly waitingClients: number;
  /** For how long a lock that is still there has kept others waiting. */
  readonly longestLockWaitSeconds?: number;
  /** Reservations that have their keys, at the moment. A reservation counts once for each region. */
  readonly heldClaims?: number;
  /** The memory of the column cache. */
  readonly columnCacheBytes?: number;
  /** The memory of the row cache. */
  readonly rowCacheBytes?: number;
  /** How often each shortcut was taken. */
  readonly shortcutHits: Readonly<ShortcutHits>;
}

/** A counter at 0 for each shortcut. */
export function createShortcutHits() {
  return {
    /** Single heads that came from the row cache, scans that it answered, and pages that were loaded for it. */
    rowHeads: 0,
    rowScans: 0,
    rowPages: 0,
    /** Keys whose lock `LockedKeys` saved looking for. */
    lockedKeys: 0,
    /** Keys whose head came from `PageHeads`. */
    pageHeads: 0,
    /** Questions about a long history that `CommitSearches` answered. */
    commitSearches: 0,
    /** Jumps over `TombstoneRuns`. */
    deadRanges: 0,
    /** Tombstone runs that a new leader has taken from `SavedTombstoneRuns`. */
    savedDeadRanges: 0,
    /** Scans that `BackgroundScans` began. */
    deletionSurveys: 0,
    /** Requests of watches that a `CommitList` answered, and that a `HistoryIndex` did. */
    commitList: 0,
    historyIndex: 0,
    /** Those of these answers that `EarliestChanges` shortened. */
    earliestChanges: 0,
    /** Changes that were put into feeds, and the times that a feed left changes out. */
    fedChanges: 0,
    feedGaps: 0,
    /** Subscriptions whose earlier changes were found through the raft log. */
    logBacklogs: 0,
    /** Reservations that have joined the wait queue of a region in `KeyReservations`. */
    reservations: 0,
    /** Reads that `ConfirmedSnapshots` spared a quorum of their own. */
    confirmedSnapshots: 0,
    /** Ranges of checked reads that needed no pass, since the leader remembered that nothing had happened in them. */
    unreadRanges: 0,
    /** Entries and catalogs that lookups got with their rows. */
    followedRows: 0,
    /** Single writes whose rows `StepRows` has worked out. */
    leaderRows: 0,
    /** Requests of a `clear` whose whole page the leader has visited, and of which it has deleted entries. */
    clearedPages: 0,
    /** Regions that garbage collection passed over, because nothing was written there since the last pass. */
    cleanRegions: 0,
    /** Garbage collections that passed the history alone. */
    historyPasses: 0,
    /** Entries of `KnownGarbage` that were collected. */
    listedGarbage: 0,
    /** Rows that queries took from the column cache, and changed keys that were folded into its chunks. */
    cachedRows: 0,
    foldedRows: 0,
  };
}

/** How often a store has taken each shortcut. */
export type ShortcutHits = ReturnType<typeof createShortcutHits>;

type Counter = Exclude<
  keyof TransactionStats,
  | 'latchedKeys'
  | 'waitingClients'
  | 'longestLockWaitSeconds'
  | 'heldClaims'
  | 'columnCacheBytes'
  | 'rowCacheBytes'
  | 'shortcutHits'
>;

/** Counts the outcomes of requests, by their responses. */
export class TransactionCounts {
  readonly #counts: Record<Counter, number> = {
    prewrites: 0,
    commitsAtOnce: 0,
    commits: 0,
    conflicts: 0,
    lockedKeysMet: 0,
    abandoned: 0,
    collectedKeys: 0,
    convertedKeys: 0,
    nearbyReads: 0,
    nearbyRefusals: 0,
    nearbyWaits: 0,
    watermarks: 0,
  };

  get all(): Readonly<Record<Counter, number>> {
    return { ...this.#counts };
  }

  add(counter: Counter, count = 1): void {
    this.#counts[counter] += count;
  }

  prewritten({ errors, onePcCommitTs, regionError }: kvrpcpb.PrewriteResponse): void {
    if (regionError !== undefined) return;
    if (errors.length > 0) this.failed(errors[0]);
    else this.add(onePcCommitTs > 0n ? 'commitsAtOnce' : 'prewrites');
  }

  checked({ action }: kvrpcpb.CheckTxnStatusResponse): void {
    if (action === kvrpcpb.Action.TTLExpireRollback) this.add('abandoned');
  }

  /** Counts what was in the way of a request, and passes its answer on. */
  readonly noteFailure = <Answer extends KeyErrorFields>(answer: Answer): Answer => {
    this.failed(firstKeyError(answer));
    return answer;
  };

  /** A request was refused for what it found on a key. */
  failed(error: kvrpcpb.KeyError | undefined): void {
    if (error?.conflict !== undefined && error.isNotAsPresumed !== true) this.add('conflicts');
    if (error?.locked !== undefined) this.add('lockedKeysMet');
  }
}
