import type { kvrpcpb } from '@flotilla/protocol';
import type { CommitBasis } from '../client/client-dependencies.ts';
import { checkedReadsOf } from '../commit/checked-reads.ts';
import { PreconditionReader, Preconditions } from '../commit/preconditions.ts';
import type { CommitPlan } from '../commit/prewriter.ts';
import { ReadSet, type Validator } from '../commit/read-set.ts';
import { lostTo } from '../contention/contention-errors.ts';
import type { DataCodec } from '../input/data-codec.ts';
import { toTransactionError } from '../input/transaction-error.ts';
import { type OuterRead, OuterReads } from '../read/outer-reads.ts';
import { ViewReader } from '../read/read-view.ts';
import { ScanMarks } from '../read/scan-marks.ts';
import { SnapshotReader } from '../read/snapshot-reader.ts';
import type { KeyTable } from '../table/key-table.ts';
import type { CallTime } from '../time/call-time.ts';
import type { TransactionRun } from './transaction-run.ts';

/** One request checks the rows of so many full pages of a scan, in about a third of a second. */
const pagesPerCheck = 64;

/**
 * What a transaction has read, or has assumed in the place of a read, and which of its reads the commit has to check:
 *
 * | transaction  | checked, beside its fences                                                     |
 * | ------------ | ------------------------------------------------------------------------------ |
 * | serializable | all reads, but for the keys that it overwrites: their prewrite finds any change |
 * | snapshot     | the keys that it has both read and patched                                     |
 *
 * The reads that its callback makes through the outer handle count as its own.
 *
 * Invariant: all of its own reads see one snapshot. Its timestamp moves only to a time at which all that was read is still the same.
 */
export class TransactionReads<Data> {
  /** The entry for whose expiry a check has failed. The next run reserves it as if it wrote it, and so waits for the entry's other readers. */
  expiredKey: Uint8Array | undefined;
  /** Made by `ensurePreconditions`. */
  preconditions: Preconditions | undefined;
  /** As `Beginning.mayAssume`. */
  mayAssume: boolean;
  readonly #run: TransactionRun;
  readonly #codec: DataCodec<Data>;
  readonly #isSerializable: boolean;
  /** The table, if it notes reads. That of a library's transaction does only under a reservation, where the snapshot may have to catch up with a lock. */
  readonly #noted: KeyTable | undefined;
  readonly #fences: Uint8Array[] = [];
  /** Made at the first read of a serializable transaction. */
  #marks: ScanMarks | undefined;
  /** Made at the first outer read. */
  #outer: OuterReads | undefined;
  #checked: ReadSet | undefined;
  #hasFailedToCatchUp = false;
  /** Made at the first read. */
  #view: ViewReader<Data> | undefined;
  /** The snapshot's timestamp, once that is later than the start. */
  #caughtUpTo: bigint | undefined;

  constructor(run: TransactionRun, codec: DataCodec<Data>) {
    this.#run = run;
    this.#codec = codec;
    this.mayAssume = run.begin.mayAssume === true;
    const { reservation, isOfLibrary = false } = run.begin;
    this.#isSerializable = !isOfLibrary && run.options.isolation !== 'snapshot';
    this.#noted = isOfLibrary && reservation === undefined ? undefined : run.table;
  }

  /**
   * What the commit checks; `undefined` for nothing. Ask before the prewrite begins: from then on the answer stays, because each further try
   * has to commit in the way that the locks tell others.
   *
   * @throws {TransactionError} with code `conflict` if a read cannot be checked.
   */
  get checked(): ReadSet | undefined {
    if (this.#outer?.uncheckedKey !== undefined) throw lostTo(this.#outer.uncheckedKey);
    if (this.#run.locks.isOpen) this.#checked = this.#toCheck();
    return this.#checked;
  }

  /** Checked reads as a prewrite takes them along; `undefined` if it cannot. A leader would check them at once, and from the transaction's start on. */
  forLeader(checked: ReadSet): kvrpcpb.CheckedReads | undefined {
    return this.#caughtUpTo === undefined && this.#cutOfLongScans() === undefined ? checkedReadsOf(checked) : undefined;
  }

  /** The reads that the next run reserves. */
  get reserved(): ReadSet | undefined {
    return this.#hasFailedToCatchUp ? this.#all() : this.#toCheck();
  }

  /** Has the commit check that a fence is unchanged. */
  checkFence(key: Uint8Array): void {
    this.#fences.push(key);
  }

  /** Begins a read that the transaction's callback makes through the outer handle. */
  beginOuterRead(): OuterRead {
    // The upkeep of indexes does not learn what such a read finds, and would assume an entry to be absent that the callback has just read.
    this.mayAssume = false;
    this.#outer ??= new OuterReads(this.#noted, this.#ensureMarks());
    return this.#outer.begin();
  }

  endOuterReads(): void {
    this.#outer?.end();
  }

  #ensureMarks(): ScanMarks | undefined {
    if (this.#isSerializable) this.#marks ??= new ScanMarks();
    return this.#marks;
  }

  #cutOfLongScans(): Validator['cut'] {
    const marks = this.#marks;
    const rows = pagesPerCheck * this.#run.deps.config.scanPagePairs;
    return marks !== undefined && marks.rows > rows ? (ranges) => marks.cut(ranges, rows) : undefined;
  }

  #all(): ReadSet | undefined {
    return this.#noted && new ReadSet(this.#noted.readKeys(true), this.#noted.scans);
  }

  #toCheck(): ReadSet | undefined {
    const table = this.#noted;
    const keys = table === undefined ? [] : this.#isSerializable ? table.readKeys(false) : ReadSet.patchedIn(table);
    const scans = this.#isSerializable ? table?.scans : undefined;
    keys.push(...this.#fences);
    return keys.length > 0 || scans?.length ? new ReadSet(keys, scans) : undefined;
  }

  /** The view, if the transaction has used its snapshot. */
  get usedView(): ViewReader<Data> | undefined {
    return this.#view;
  }

  /** An outer read and a lock for update count too. */
  get hasRead(): boolean {
    return this.#view !== undefined || this.#outer !== undefined || this.#run.locks.hasKeysForUpdate;
  }

  get restsOn(): CommitPlan['restsOn'] {
    const { begin, deps, hasSnapshot, locks } = this.#run;
    if (!hasSnapshot) return 'noSnapshot';
    if (this.restsOnPreconditions) return 'preconditions';
    const isFresh = begin.call !== undefined && !this.#caughtUpTo && deps.timestamps.isJustGiven(locks.start);
    return isFresh ? 'freshSnapshot' : 'snapshot';
  }

  get restsOnPreconditions(): boolean {
    return (this.preconditions?.size ?? 0) > 0 || !this.#run.hasSnapshot;
  }

  /** The view for a call that reads now. @throws {TransactionError} when the transaction has ended. */
  view(): ViewReader<Data> {
    this.#run.use();
    this.#view ??= this.#newView();
    return this.#view;
  }

  ensurePreconditions(): Preconditions {
    this.preconditions ??= new Preconditions(this.#run.table);
    return this.preconditions;
  }

  /** How the upkeep of indexes learns the states that the transaction's writes replace. */
  basis(): CommitBasis {
    const { begin, deps, locks } = this.#run;
    // A store checks no precondition of a key that is locked already.
    const isChecked = locks.earlier === 'none' && deps.leaderTimestamps.areOffered;
    // A failed precondition costs a run, which must not make the call fail.
    const hasTime = begin.call !== undefined && begin.call.waitLeftMs > 3 * begin.call.spentMs;
    const mayAssume = isChecked && (this.restsOnPreconditions || (this.mayAssume && hasTime));
    return {
      reader: this.snapshotReader(),
      preconditions: mayAssume ? this.ensurePreconditions() : undefined,
      mayHaveFound: () => this.#view?.hasFoundOthers === true,
      foundEntry: (name) => this.#run.table.find(name)?.found,
    };
  }

  /** A reservation's run goes before others. A first run gives way to all, and of two that cannot run again the earlier goes first. */
  validator(commit: bigint): Validator {
    const { reservation, isRepeatable } = this.#run.begin;
    const { start } = this.#run.locks;
    const goesBefore = (other: bigint): boolean => reservation !== undefined || other > start;
    const onExpired = (key: Uint8Array): void => {
      this.expiredKey ??= key;
    };
    const snapshot = this.#caughtUpTo === undefined ? { start } : { start: this.#caughtUpTo, ownLocks: start };
    return {
      ...snapshot,
      commit,
      goesBefore,
      givesWay: isRepeatable && reservation === undefined,
      cut: this.#cutOfLongScans(),
      claimId: reservation?.id,
      onExpired,
    };
  }

  /**
   * Moves the snapshot to now, if a key that was just locked has a later commit. Locked keys cannot have changed, and all other reads are
   * checked. Without this, a closure that locks busy keys in turn would lose one run for each.
   */
  async catchUp(newest: bigint, key: Uint8Array, time: CallTime): Promise<void> {
    const { deps, locks } = this.#run;
    const start = this.#caughtUpTo ?? locks.start;
    if (newest <= start) return;
    const noted = this.#noted;
    try {
      const now = await time.timestamp(deps.timestamps);
      const count = noted?.readCount;
      await this.#all()?.validateFor({ ...this.validator(now), isMidway: true }, deps, time);
      const isChecked = noted === undefined ? this.#view === undefined : noted.readCount === count;
      if (!isChecked || now < newest) throw lostTo(key, newest);
      this.#caughtUpTo = now;
      this.#outer?.noteMove();
      this.#view?.moveTo(this.snapshotReader());
    } catch (cause) {
      this.#hasFailedToCatchUp = true;
      throw await this.#run.fail(time.explain(cause));
    }
  }

  /** A reader of the snapshot, without the transaction's writes. */
  snapshotReader(): SnapshotReader {
    const { deps, hasSnapshot, locks } = this.#run;
    return hasSnapshot
      ? new SnapshotReader(this.#caughtUpTo ?? locks.start, deps).passing(locks)
      : new PreconditionReader(this.ensurePreconditions(), deps);
  }

  #newView(): ViewReader<Data> {
    const run = this.#run;
    const succeed = <Result>(result: Result): Result => {
      run.open.endRead();
      return result;
    };
    const fail = async (cause: unknown): Promise<never> => {
      run.open.endRead();
      throw await run.failIfFinal(toTransactionError(cause));
    };
    const reader = this.snapshotReader();
    const { outerRead } = run.begin;
    reader.memory.marks = this.#ensureMarks() ?? outerRead?.marks;
    return new ViewReader(reader, this.#codec, {
      config: run.deps.config,
      time: () => run.time(),
      writes: run.table,
      reads: this.#noted ?? outerRead,
      handOver: (result) => run.open.handOver(run.deps.runtime.timers, result),
      guard: (read) => {
        run.open.beginRead();
        return read().then(succeed, fail);
      },
    });
  }
}
