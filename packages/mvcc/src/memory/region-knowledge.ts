import type { Logger, Runtime, Timers } from '@flotilla/runtime';
import { laterOf } from '@flotilla/txn-format';
import { ColumnBudget } from '../columns/column-budget.ts';
import { RegionColumns } from '../columns/region-columns.ts';
import { RecentChanges } from '../commits/recent-changes.ts';
import type { Latches } from '../latches.ts';
import type { TransactionLimits } from '../limits.ts';
import { rangeWithin } from '../records/key-walk.ts';
import type { RecordChanges } from '../records/record-changes.ts';
import { readSafePoint } from '../records/safe-point-record.ts';
import type { RegionView } from '../region-storage.ts';
import { RegionRows } from '../rows/region-rows.ts';
import { RowBudget } from '../rows/row-budget.ts';
import type { ShortcutHits } from '../transaction-stats.ts';
import { KnownGarbage } from './known-garbage.ts';
import { LockedKeys } from './locked-keys.ts';
import type { MaxReadTimestamp } from './max-read-timestamp.ts';
import { RegionConversion } from './region-conversion.ts';
import { SavedTombstoneRuns } from './saved-tombstone-runs.ts';
import { TombstoneRuns } from './tombstone-runs.ts';

/** Timestamps and the safe point, which are the same for the whole cluster. */
export interface ClusterTime {
  /** A timestamp later than all that were given out before the call. */
  timestamp(): Promise<bigint>;
  /** The first of `count` such timestamps in a row, if a scheduler in this process can give them without a wait. */
  timestampsAtOnce?(count: number): bigint | undefined;
  /** Up to where versions may be collected anywhere; 0 for nowhere. */
  safePoint(): Promise<bigint>;
}

/** What a leader has seen itself, in one term and one version of its region. */
export interface LeaderMemory {
  readonly tombstones: TombstoneRuns;
  readonly savedTombstones: SavedTombstoneRuns;
  readonly locked: LockedKeys;
  readonly conversion: RegionConversion;
  readonly garbage: KnownGarbage;
  readonly recent: RecentChanges;
  readonly rows: RegionRows;
  readonly columns: RegionColumns;
  /** No earlier leader has committed anything after this timestamp. It counts once the leader `knowsReads`. */
  began: bigint;
  /** The latest start timestamp among the writes without a snapshot that came as repetitions. */
  repeatedUpTo: bigint;
}

interface Knowledge extends LeaderMemory {
  readonly term: number;
  readonly version: number;
  /** Invariant: it only grows, and once `isRecorded` or `isComplete` holds, no version that a later snapshot sees was collected. */
  safePoint: bigint;
  /** Whether the leader found the safe point of its whole range in the region's data. */
  readonly isRecorded: boolean;
  /** Whether the leader knows what its predecessors read and collected. */
  isComplete: boolean;
  learning: Promise<void> | undefined;
  /**
   * Whether everything collectable has been collected, and nothing was written since. False for a new leader, which
   * cannot know.
   */
  isClean: boolean;
  /** Whether records were written without the leader's knowledge. */
  isOutdated: boolean;
}

interface RegionKnowledgeOptions {
  /** Without a cluster there are no earlier leaders. */
  readonly time: ClusterTime | undefined;
  readonly maxReadTs: MaxReadTimestamp;
  readonly latches: Latches;
  readonly runtime: Runtime;
  readonly limits: TransactionLimits;
  readonly hits: ShortcutHits;
}

/** The longest that a request waits for the leader to fetch timestamp and safe point. */
const maxLearningMs = 500;

const noKey = new Uint8Array(0);

/**
 * The state that a leader needs beside its region's data: the safe point, and an upper bound on the timestamps at which
 * earlier leaders served reads. Learned anew with each term, split and merge: a merged neighbour served its reads
 * elsewhere.
 */
export class RegionKnowledge {
  readonly rowBudget: RowBudget;
  readonly columnBudget: ColumnBudget;
  readonly #time: ClusterTime | undefined;
  readonly #maxReadTs: MaxReadTimestamp;
  readonly #latches: Latches;
  readonly #timers: Timers;
  readonly #logger: Logger;
  readonly #limits: TransactionLimits;
  readonly #hits: ShortcutHits;
  readonly #regions = new Map<number, Knowledge>();
  readonly #garbage = new Set<KnownGarbage>();

  constructor({ hits, maxReadTs, latches, limits, runtime, time }: RegionKnowledgeOptions) {
    this.rowBudget = new RowBudget(limits.rowBytes, runtime.clock);
    this.columnBudget = new ColumnBudget(limits.columnBytes, runtime);
    this.#latches = latches;
    this.#limits = limits;
    this.#hits = hits;
    this.#time = time;
    this.#maxReadTs = maxReadTs;
    this.#timers = runtime.timers;
    this.#logger = runtime.logger;
  }

  /** Learns what is not known yet. Resolves without it when the cluster does not tell in time; `undefined` when all is known. */
  prepare(view: RegionView): Promise<unknown> | undefined {
    const known = this.#of(view);
    if (known.isComplete) return undefined;
    known.learning ??= this.#learn(view.regionId, known).finally(() => {
      known.learning = undefined;
    });
    const { learning } = known;
    return new Promise<unknown>((resolve, reject) => {
      const timer = this.#timers.after(maxLearningMs, () => resolve(undefined));
      learning.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  /** Whether a commit that is computed here lies after everything that was ever read of the region. */
  knowsReads(view: RegionView): boolean {
    return this.#of(view).isComplete;
  }

  /** Whether another copy of a write without a snapshot may have been applied. After a repetition, the first copy may still come. */
  mayBeApplied(view: RegionView, start: bigint, isRepeated: boolean): boolean {
    const known = this.#of(view);
    if (isRepeated) known.repeatedUpTo = laterOf(known.repeatedUpTo, start);
    return !known.isComplete || start <= laterOf(known.began, known.repeatedUpTo);
  }

  /** Renews the max read timestamp in the background if it has reached `future`, the latest commit timestamp that a client accepts. */
  doubtReadsFrom(future: bigint): void {
    const time = this.#time;
    if (time === undefined || this.#maxReadTs.value < future) return;
    this.#maxReadTs
      .renew(() => time.timestamp())
      .catch((error: unknown) => this.#logger.debug('the max read timestamp was not renewed', { error }));
  }

  /** Whether `safePoint` holds for all keys of the region. */
  knowsSafePoint(view: RegionView): boolean {
    const { isComplete, isRecorded } = this.#of(view);
    return isComplete || isRecorded;
  }

  /** Up to where versions are collected. */
  safePoint(view: RegionView): bigint {
    return this.#of(view).safePoint;
  }

  memory(view: RegionView): LeaderMemory {
    return this.#of(view);
  }

  /** Forgets a region. Its next request learns everything anew, as after an election. */
  forget(regionId: number): void {
    this.forgetGarbage(regionId);
    closeCaches(this.#regions.get(regionId));
    this.#regions.delete(regionId);
  }

  /** Frees the chunks of a region. */
  forgetColumns(regionId: number): void {
    this.#regions.get(regionId)?.columns.clear();
  }

  /** Frees the rows of a region. */
  forgetRows(regionId: number): void {
    this.#regions.get(regionId)?.rows.clear();
  }

  /** Frees the rows and chunks of all regions, for good. */
  close(): void {
    for (const known of this.#regions.values()) closeCaches(known);
  }

  /** Frees the memory that a region's `KnownGarbage` takes. */
  forgetGarbage(regionId: number): void {
    this.#regions.get(regionId)?.garbage.forget();
  }

  /** Notes the garbage of a write that has ended. The leader may have another memory by now than at the write's beginning. */
  noteGarbage({ regionId, term, version }: RegionView, changes: RecordChanges, isCertain: boolean): void {
    const known = this.#regions.get(regionId);
    if (known?.term === term && known.version === version) known.garbage.noteWritten(changes, isCertain, known.began);
  }

  /** As `forget`, within a term. The saved tombstone runs stay, since a write of their record may be under way. */
  renew(regionId: number): void {
    const known = this.#regions.get(regionId);
    if (known !== undefined) known.isOutdated = true;
    closeCaches(known);
  }

  isClean(view: RegionView): boolean {
    const { conversion, isClean } = this.#of(view);
    return isClean && conversion.isDone;
  }

  /** Takes the region for clean until it is written to, or the returned function is called. */
  assumeClean(view: RegionView): () => void {
    const known = this.#of(view);
    known.isClean = true;
    return () => {
      known.isClean = false;
    };
  }

  /** Notes that a write has begun or ended. */
  noteWrite(regionId: number): void {
    const known = this.#regions.get(regionId);
    if (known !== undefined) known.isClean = false;
  }

  /** Moves the safe point forward, once the region's data have it. */
  raiseSafePoint(view: RegionView, safePoint: bigint): void {
    const known = this.#of(view);
    known.safePoint = laterOf(known.safePoint, safePoint);
  }

  #of(view: RegionView): Knowledge {
    const { regionId, term, version } = view;
    const known = this.#regions.get(regionId);
    const isSame = known?.term === term && known.version === version;
    if (isSame && !known.isOutdated) return known;
    known?.garbage.forget();
    closeCaches(known);
    const { isCurrent, safePoint } = readSafePoint(view);
    const savedTombstones = isSame ? known.savedTombstones : new SavedTombstoneRuns(view, this.#latches, this.#limits);
    const fresh = {
      term,
      version,
      safePoint,
      isRecorded: isCurrent,
      isComplete: this.#time === undefined,
      learning: undefined,
      isClean: false,
      isOutdated: false,
      tombstones: new TombstoneRuns(this.#limits, this.#hits, savedTombstones.runs),
      savedTombstones,
      conversion: new RegionConversion(view),
      garbage: new KnownGarbage(this.#limits, this.#garbage),
      locked: new LockedKeys(rangeWithin(view, noKey, noKey), this.#latches, this.#limits, this.#hits),
      recent: new RecentChanges(this.#limits),
      rows: new RegionRows(this.rowBudget, this.#latches, this.#limits),
      columns: new RegionColumns(this.columnBudget, this.#latches, this.#limits),
      began: 0n,
      repeatedUpTo: 0n,
    };
    this.#regions.set(regionId, fresh);
    return fresh;
  }

  async #learn(regionId: number, known: Knowledge): Promise<void> {
    const time = this.#time as ClusterTime;
    try {
      const [timestamp, safePoint] = await Promise.all([time.timestamp(), time.safePoint()]);
      this.#maxReadTs.raise(timestamp);
      known.safePoint = laterOf(known.safePoint, safePoint);
      known.began = timestamp;
      known.isComplete = true;
    } catch (error) {
      this.#logger.debug('a new leader has not learned of earlier reads yet', { regionId, error });
    }
  }
}

function closeCaches(memory: LeaderMemory | undefined): void {
  memory?.rows.close();
  memory?.columns.close();
}
