import type { CallTime } from './call-time.ts';
import type { CommitBasis } from './client-dependencies.ts';
import { lostTo } from './contention-errors.ts';
import type { DataCodec } from './data-codec.ts';
import { PresumedReader, Presumptions } from './presumptions.ts';
import type { CommitPlan } from './prewriter.ts';
import { ReadSet, type Validator } from './read-set.ts';
import { ViewReader } from './read-view.ts';
import { SnapshotReader } from './snapshot-reader.ts';
import { toTransactionError } from './transaction-error.ts';
import type { TransactionRun } from './transaction-run.ts';

/**
 * What a transaction has read, or has presumed in the place of a read.
 *
 * Invariant: all reads see one snapshot. Its timestamp moves only to a time at which all that was read is still the same.
 */
export class TransactionReads<Data> {
  /** What the commit checks: all reads of a serializable transaction, and fences. */
  checked: ReadSet | undefined;
  /** Made by `presumed`. */
  presumptions: Presumptions | undefined;
  /** As `Beginning.mayPresume`. */
  mayPresume: boolean;
  readonly #run: TransactionRun;
  readonly #codec: DataCodec<Data>;
  /** Kept by a serializable transaction, and by a run under a claim, whose snapshot may have to catch up with a lock. */
  readonly #noted: ReadSet | undefined;
  /** Made at the first read. */
  #view: ViewReader<Data> | undefined;
  /** The snapshot's timestamp, once that is later than the start. */
  #caughtUpTo: bigint | undefined;

  constructor(run: TransactionRun, codec: DataCodec<Data>) {
    this.#run = run;
    this.#codec = codec;
    this.mayPresume = run.begin.mayPresume === true;
    this.checked = run.options.isolation === 'serializable' ? new ReadSet() : undefined;
    this.#noted = this.checked ?? (run.begin.claim && new ReadSet());
  }

  /** The view, if the transaction has used its snapshot. */
  get usedView(): ViewReader<Data> | undefined {
    return this.#view;
  }

  /** A lock for update counts as a read too. */
  get hasRead(): boolean {
    return this.#view !== undefined || this.#run.locks.hasKeysForUpdate;
  }

  get restsOn(): CommitPlan['restsOn'] {
    const { begin, deps, hasSnapshot, locks } = this.#run;
    if (!hasSnapshot) return 'noSnapshot';
    if (this.isPresuming) return 'presumptions';
    const isFresh = begin.call !== undefined && !this.#caughtUpTo && deps.timestamps.isJustGiven(locks.start);
    return isFresh ? 'freshSnapshot' : 'snapshot';
  }

  get isPresuming(): boolean {
    return (this.presumptions?.size ?? 0) > 0 || !this.#run.hasSnapshot;
  }

  /** The view for a call that reads now. @throws {TransactionError} when the transaction has ended. */
  view(): ViewReader<Data> {
    this.#run.use();
    this.#view ??= this.#newView();
    return this.#view;
  }

  presumed(): Presumptions {
    this.presumptions ??= new Presumptions();
    return this.presumptions;
  }

  /** How the upkeep of indexes learns the states that the transaction's writes replace. */
  basis(): CommitBasis {
    const { begin, deps, locks } = this.#run;
    // A store checks no presumption of a key that is locked already.
    const isChecked = locks.earlier === 'none' && deps.leaderTimestamps.areOffered;
    // A wrong presumption costs a run, which must not make the call fail.
    const hasTime = begin.call !== undefined && begin.call.waitLeftMs > 3 * begin.call.spentMs;
    const mayPresume = isChecked && (this.isPresuming || (this.mayPresume && hasTime));
    return {
      reader: this.snapshotReader(),
      presumptions: mayPresume ? this.presumed() : undefined,
      mayHaveFound: () => this.#view?.hasFoundOthers === true,
      foundEntry: (key) => this.#view?.foundEntry(key),
      hasPresumedRows: false,
    };
  }

  /** A claim's run goes before others. A first run gives way to all, and of two that cannot run again the earlier goes first. */
  validator(commit: bigint): Validator {
    const { claim, isRepeatable } = this.#run.begin;
    const { start } = this.#run.locks;
    const goesBefore = (other: bigint): boolean => claim !== undefined || other > start;
    return { start, commit, goesBefore, givesWay: isRepeatable && claim === undefined, claimId: claim?.id };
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
      const size = noted?.size;
      await noted?.validateFor({ ...this.validator(now), start, isMidway: true }, deps, time);
      const isChecked = noted === undefined ? this.#view === undefined : noted.size === size;
      if (!isChecked || now < newest) throw lostTo(key, newest);
      this.#caughtUpTo = now;
      this.#view?.moveTo(this.snapshotReader());
    } catch (cause) {
      // The next run claims the reads too.
      this.checked = noted;
      throw await this.#run.fail(time.explain(cause));
    }
  }

  /** A reader of the snapshot, without the transaction's writes. */
  snapshotReader(): SnapshotReader {
    const { deps, hasSnapshot, locks } = this.#run;
    return hasSnapshot
      ? new SnapshotReader(this.#caughtUpTo ?? locks.start, deps).passing(locks)
      : new PresumedReader(this.presumed(), deps);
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
    return new ViewReader(this.snapshotReader(), this.#codec, {
      config: run.deps.config,
      time: () => run.time(),
      writes: run.writes,
      reads: this.#noted,
      guard: (read) => {
        run.open.beginRead();
        return read().then(succeed, fail);
      },
    });
  }
}
