import { type CloseOptions, Closing } from '@flotilla/runtime';
import { CommitRows } from '../commit/commit-rows.ts';
import { Committer } from '../commit/committer.ts';
import type { Fence } from '../commit/fences.ts';
import { PatchesLeftError } from '../commit/patches-left.ts';
import { PreconditionError } from '../commit/preconditions.ts';
import { lostTo } from '../contention/contention-errors.ts';
import { TransactionError, toTransactionError } from '../input/transaction-error.ts';
import { SnapshotReader } from '../read/snapshot-reader.ts';
import type { CallTime } from '../time/call-time.ts';
import { PatchCommit } from './patch-commit.ts';
import type { TransactionReads } from './transaction-reads.ts';
import type { TransactionRun } from './transaction-run.ts';

/**
 * Ends a transaction: completes its writes and hands them to a `Committer`, or rolls its locks back.
 *
 * Invariant: a transaction that is committed, or may be, is never rolled back.
 */
export class TransactionEnd {
  usesCollections = false;
  readonly fences: Fence[] = [];
  readonly #run: TransactionRun;
  readonly #reads: TransactionReads<unknown>;
  readonly #rows: CommitRows;
  /** Made by a commit that has patches. */
  #patches: PatchCommit | undefined;
  /** An earlier try of the commit, whose unanswered request may have committed the transaction, or may yet. */
  #inDoubt: Committer | undefined;
  #lastSteps: Set<() => Promise<void>> | undefined;

  constructor(run: TransactionRun, reads: TransactionReads<unknown>) {
    this.#run = run;
    this.#reads = reads;
    this.#rows = new CommitRows(run.deps.indexes);
  }

  /** Adds work that reads and writes just before the commit. */
  addLastStep(step: () => Promise<void>): void {
    this.#lastSteps ??= new Set();
    this.#lastSteps.add(step);
  }

  /** `isWriting` tells whether a layer above has work under way that will end with a write. */
  async commit(isWriting: () => boolean): Promise<void> {
    const run = this.#run;
    const { deps, locks, open } = run;
    if (this.#mayHaveOpenCalls) {
      const failure = await open.finish(deps.runtime.timers, isWriting);
      if (failure !== undefined) await run.fail(failure);
    } else if (open.locking !== undefined) {
      // The prewrite has to know every key that is locked.
      await open.locking.catch(() => {});
    }
    run.use();
    let time = run.time();
    if (this.#hasLayers) {
      await this.#completeWrites(time);
      // No wait may lie between this check and the change of the state, or a rollback could get in between.
      run.checkActive();
    }
    if (this.#sendsNothing) return this.#committed(locks.start);
    // From here on the transaction takes no call, since the commit would miss a further write.
    run.enter({ type: 'committing' });
    for (; ; time = run.time()) {
      let committer: Committer | undefined;
      try {
        if (this.#hasLayers) await this.#deriveWrites(time);
        committer = this.#beginTry(time);
        await committer.run(time);
        return this.#committed(committer.committedAt);
      } catch (cause) {
        if (committer?.isInDoubt) this.#inDoubt = committer;
        const error = committer === undefined ? time.explain(cause) : await this.#failureOf(cause, time);
        if (error !== undefined) return this.#endTries(error, committer, time);
        this.#takeBackTry(cause instanceof PatchesLeftError);
      }
    }
  }

  /** The error with which a try ends the commit; `undefined` if another try follows at once. */
  async #failureOf(cause: unknown, time: CallTime): Promise<TransactionError | undefined> {
    if (cause instanceof PatchesLeftError) return undefined;
    const facts = {
      restsOnPreconditions: this.#reads.restsOnPreconditions,
      isRepeatable: this.#run.begin.isRepeatable,
    };
    return this.#rows.failureOf(cause, facts, time);
  }

  /** A request with patches locks nothing, so that the next try may use another protocol. */
  #takeBackTry(needsLocks: boolean): void {
    if (this.#patches?.areSent !== true) return;
    this.#patches.needsLocks = needsLocks;
    this.#rows.areLate = false;
    this.#run.locks.reopen();
  }

  /**
   * Ends a commit whose last try has failed, before it had a `committer` or after. Only a transaction that has timed out at a lock goes on.
   * Resolves if an earlier try turns out to have committed.
   */
  async #endTries(failure: TransactionError, committer: Committer | undefined, time: CallTime): Promise<void> {
    const run = this.#run;
    const { deps, locks } = run;
    let error = failure;
    if (this.#inDoubt !== undefined && error.code !== 'outcomeUnknown') {
      try {
        await this.#inDoubt.findOut(error, time, locks.primary);
        return this.#committed(this.#inDoubt.committedAt);
      } catch (cause) {
        error = toTransactionError(cause);
      }
    }
    if (error.code === 'lockTimeout' && run.stop === undefined) {
      if (committer !== undefined) this.#takeBackTry(false);
      run.enter({ type: 'active' });
      throw error;
    }
    const { leftByConflict, lockedKeys } = (this.#inDoubt === undefined && committer) || {};
    // Others need not wait for the rollback by hand of what the commit has locked. What may be committed is left alone.
    if (lockedKeys?.length === 0) locks.forget();
    else if (error.code === 'outcomeUnknown' || leftByConflict === 'nothing') locks.abandon();
    else if (!locks.isOpen || this.#patches !== undefined)
      deps.inBackground(() => locks.rollBack(leftByConflict === 'locks', lockedKeys));
    throw await run.fail(error.code === 'lockTimeout' ? (run.stop ?? error) : error, 'committing');
  }

  async rollBack(options: CloseOptions | undefined): Promise<void> {
    const { begin, deps, locks, state } = this.#run;
    if (state.type === 'committed' || state.type === 'committing')
      throw new TransactionError(
        'transactionEnded',
        `the transaction is ${state.type === 'committed' ? '' : 'being '}committed`,
      );
    if (state.type === 'active') this.#run.enter({ type: 'rolledBack' });
    const { closeWaits, inBackground, runtime } = deps;
    // The call that runs a closure limits the wait by itself.
    const isLimited = begin.call === undefined && locks.primary !== undefined && closeWaits !== undefined;
    const undoing = locks.rollBack(false).then(
      () => (isLimited ? closeWaits.noteAnswer() : undefined),
      (error: unknown) => runtime.logger.debug('locks of a transaction are left to their ttl', { error }),
    );
    if (!isLimited) return undoing;
    inBackground(() => undoing);
    closeWaits.follow(undoing);
    await closeWaits.waitOrWarn(undoing, Closing.of(runtime, options), 'the rollback of a transaction');
  }

  /** Whether the program may have forgotten to await a call. */
  get #mayHaveOpenCalls(): boolean {
    const { begin, open, state } = this.#run;
    const mayReadOn =
      begin.isOfProgram === true && (this.#reads.usedView ?? open.locking ?? open.writing) !== undefined;
    return state.type === 'active' && (mayReadOn || (begin.call === undefined && open.hasReads));
  }

  get #sendsNothing(): boolean {
    return !this.#run.hasWrites && !this.#run.locks.hasKeysForUpdate;
  }

  /** Whether the writes need work before they can be sent. */
  get #hasLayers(): boolean {
    return this.usesCollections || this.#rows.areMissing || this.fences.length > 0;
  }

  /** Awaits the caller's writes, and adds the fences. Ends the transaction if a value is refused or a fence is higher. */
  async #completeWrites(time: CallTime): Promise<void> {
    const run = this.#run;
    const { locks, open } = run;
    try {
      for (const step of this.#lastSteps ?? []) {
        await step();
        this.#lastSteps?.delete(step);
      }
      if (open.writing !== undefined) await open.writing;
      // A key that is not written has no mutation that could carry its precondition, and a fence is read in a snapshot.
      const isUnchecked = this.#reads.preconditions?.areWritten === false;
      if (isUnchecked || (!run.hasSnapshot && this.fences.length > 0)) throw new PreconditionError();
      run.patches.dropPreviews();
      for (const fence of locks.isOpen ? this.fences : []) await this.#raise(fence, time);
      if (this.#sendsNothing) await this.#confirmFences(time);
    } catch (cause) {
      const error = time.explain(cause);
      throw await (error.code === 'lockTimeout' ? run.failIfFinal(error) : run.fail(error));
    }
  }

  /** Prepares the patches, and adds the rows of indexes. */
  async #deriveWrites(time: CallTime): Promise<void> {
    const run = this.#run;
    const { deps, locks, table } = run;
    const rows = this.#rows;
    if (run.patches.followWrite()) await run.patches.applyToWrites();
    if (!run.patches.isEmpty) {
      this.#patches ??= new PatchCommit(run, this.#reads);
      await this.#patches.prepare(time);
    }
    const basis = () => (this.#patches ?? this.#reads).basis();
    const adding = (locks.isOpen || rows.areMissing) && deps.indexes.addRows(table, basis, time);
    try {
      if (adding) rows.schemaVersions = await adding;
    } catch (refusal) {
      await this.#patches?.throwIfLostBefore(refusal, time);
      throw refusal;
    }
    rows.areMissing = false;
  }

  async #raise(fence: Fence, time: CallTime): Promise<void> {
    const { deps, locks, table } = this.#run;
    // Without writes nothing is checked at the commit, so the fence is read as it is now.
    const version = this.#run.hasWrites ? locks.start : await time.timestamp(deps.timestamps);
    const raised = fence.raise(await new SnapshotReader(version, deps).get(fence.key, time));
    if (raised !== undefined) table.set(fence.key, raised);
    // The holder's transactions only read the fence, so that they do not conflict with each other.
    else this.#reads.checkFence(fence.key);
  }

  async #confirmFences(time: CallTime): Promise<void> {
    for (const { confirm } of this.fences) await confirm?.(time);
  }

  /** Fixes the writes for one try of the commit. */
  #beginTry(time: CallTime): Committer {
    const run = this.#run;
    const { begin, deps, locks, stop } = run;
    if (stop !== undefined) throw stop;
    if (deps.isClosed()) throw new TransactionError('closed', 'the client is closed');
    if (time.remainingMs === 0) throw time.late('the time was over before its commit could begin');
    const givesWay = begin.isRepeatable || !run.hasSnapshot;
    const earlierLocks = locks.earlier;
    // The leaders would say the same, but only after the transaction had locked keys in other regions.
    const taken = givesWay && earlierLocks === 'none' ? this.#firstReservedKey() : undefined;
    if (taken !== undefined) throw lostTo(taken);
    // A transaction without writes needs no validation: it is serialized at its snapshot.
    const checked = run.hasWrites ? this.#reads.checked : undefined;
    const { mutations, primary } = locks.beginPrewrite(this.#rows.schemaVersions, this.#patches);
    const needsClient = this.#rows.areLate || this.fences.some(({ confirm }) => confirm !== undefined);
    const validate = async (commit: bigint, step: CallTime): Promise<void> => {
      await checked?.validateFor(this.#reads.validator(commit), deps, step);
      await this.#confirmFences(step);
    };
    const plan = {
      start: locks.start,
      primary,
      mutations,
      restsOn: this.#reads.restsOn,
      reads: checked === undefined || needsClient ? undefined : this.#reads.forLeader(checked),
      patches: this.#patches,
      givesWay,
      hasTimeToGiveWay: () => run.hasTimeToGiveWay,
      earlierLocks,
      followsLostAnswer: this.#inDoubt !== undefined,
      reservation: begin.reservation,
      keepAlive: () => locks.keepAlive(),
      ttlMs: () => locks.ttlMs(),
    };
    return new Committer(plan, deps, checked !== undefined || needsClient ? validate : undefined);
  }

  /** The first written key that another transaction of this client has to itself. */
  #firstReservedKey(): Uint8Array | undefined {
    const { begin, deps, table } = this.#run;
    const queue = deps.resolver.reservations;
    if (queue.size === 0 || begin.reservation?.hasOvertaken || !this.#run.hasTimeToGiveWay) return undefined;
    const isOther = ({ owner }: { readonly owner: number }): boolean => owner !== begin.reservation?.id;
    return table.writes().find(({ name }) => queue.holdersOf(name).some(isOther))?.key;
  }

  #committed(commit: bigint): void {
    const { deps, hasWrites, locks, table } = this.#run;
    locks.stopRenewal();
    if (hasWrites) {
      const { floor } = deps.nearby.session;
      this.#reads.preconditions?.noteHeld(floor);
      floor.noteWrite(
        table.listed(({ patches, write }) => write ?? patches),
        commit,
      );
    }
    this.#run.enter({ type: 'committed', start: locks.start, commit });
  }
}
