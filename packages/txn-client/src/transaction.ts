import type { AdmittedCall } from '@flotilla/client/routing';
import { type CloseOptions, optionCheck } from '@flotilla/runtime';
import { Closing, closeOptionCheck } from '@flotilla/runtime/internal';
import { type BeginOptions, checkMs, type LockOptions } from './begin-options.ts';
import type { BytePair } from './byte-pair.ts';
import { CallTime } from './call-time.ts';
import type { Claim } from './claim.ts';
import { reserveMs } from './claim-wait.ts';
import type { ReadRange, UsedKeys } from './claimed-keys.ts';
import type { ClientDependencies, CommitBasis } from './client-dependencies.ts';
import { CommitRows } from './commit-rows.ts';
import { Committer } from './committer.ts';
import { lostTo } from './contention-errors.ts';
import { type DataCodec, type DataInput, toBytes, toKey } from './data-codec.ts';
import { type Fence, type FenceHolder, fenceOf } from './fences.ts';
import { HeldLocks } from './held-locks.ts';
import { KeyLocker, type LockingTransaction } from './key-locker.ts';
import { OpenCalls } from './open-calls.ts';
import { PresumedReader, PresumptionError, Presumptions } from './presumptions.ts';
import type { CommitPlan } from './prewriter.ts';
import { ReadSet, type Validator } from './read-set.ts';
import { ownScanOptions, type Pair, type ScanOptions, ViewReader } from './read-view.ts';
import type { Reservation } from './released.ts';
import { requireFeature } from './required-feature.ts';
import { SnapshotReader } from './snapshot-reader.ts';
import type { EntryAccess, Transaction } from './transaction-calls.ts';
import { TransactionError, toTransactionError } from './transaction-error.ts';
import { assertTransition, hasEnded, type TransactionState } from './transaction-state.ts';
import { checkKeySize, WriteBuffer } from './write-buffer.ts';

/** How a transaction begins. */
export interface Beginning {
  readonly start: bigint;
  /** The monotonic time at which the start timestamp was asked for. */
  readonly startMs: number;
  /** Whether `start` only names the transaction, and may be older than its call. See `presumptions.ts`. */
  readonly hasNoSnapshot?: boolean | undefined;
  readonly attempt: number;
  /** The time of the one call that runs the whole transaction; `undefined` for a transaction that is ended by hand. */
  readonly call: CallTime | undefined;
  /** Whether the transaction is run again after a conflict. */
  readonly isRepeatable: boolean;
  /** The time within which a further run has to begin. */
  readonly timeOfRuns?: CallTime | undefined;
  /** Whether the closure is the program's, and so may have forgotten an await. */
  readonly isOfProgram?: boolean | undefined;
  /** Whether the upkeep of indexes may presume what it would have to read. A further run has to follow a conflict then. */
  readonly mayPresume?: boolean | undefined;
  /** The claim under which the transaction runs again. */
  readonly claim?: Claim | undefined;
  /** @deprecated Ignored. */
  readonly reservation?: Reservation | undefined;
  /** @deprecated Ignored. */
  readonly admitted?: AdmittedCall | undefined;
}

const checkOptionsOf = {
  rollback: closeOptionCheck('rollback'),
  put: optionCheck<object>('tx.put', {}),
  delete: optionCheck<object>('tx.delete', {}),
  getForUpdate: optionCheck<LockOptions>('tx.getForUpdate', { waitMs: true }),
  getManyForUpdate: optionCheck<LockOptions>('tx.getManyForUpdate', { waitMs: true }),
};

/**
 * A transaction of one client: reads one snapshot, keeps its writes to itself, and commits them at once.
 *
 * Invariants, besides those of `TransactionState` and `HeldLocks`:
 * - All reads see one snapshot. Its timestamp moves only to a time at which all that was read is still the same.
 * - The caller's writes change only while the transaction is active and nothing is prewritten.
 * - A wrong presumption is a conflict. Nothing is presumed after the first prewrite.
 * - A transaction that is committed, or may be, is never rolled back.
 */
export class ClientTransaction<Data> implements Transaction<Data> {
  readonly attempt: number;
  readonly #deps: ClientDependencies;
  readonly #codec: DataCodec<Data>;
  readonly #options: BeginOptions;
  readonly #writes: WriteBuffer;
  readonly #locks: HeldLocks;
  /** Kept by a serializable transaction, and by a run under a claim, whose snapshot may have to catch up with a lock. */
  readonly #reads: ReadSet | undefined;
  readonly #open = new OpenCalls();
  /** The snapshot's timestamp, once that is later than the start. */
  #caughtUpTo: bigint | undefined;
  /** What is checked at the commit: all reads of a serializable transaction, and fences. */
  #checked: ReadSet | undefined;
  readonly #fences: Fence[] = [];
  #usesCollections = false;
  readonly #rows: CommitRows;
  /** Made when they are first needed. */
  #presumptions: Presumptions | undefined;
  /** As `Beginning.mayPresume`. */
  #mayPresume: boolean;
  readonly #hasSnapshot: boolean;
  /** Work that reads and writes just before the commit. */
  #beforeCommit: Set<() => Promise<void>> | undefined;
  /** Made at the first read of a snapshot. */
  #reader: ViewReader<Data> | undefined;
  /** How many calls the transaction has had. */
  #calls = 0;
  readonly #begin: Beginning;
  readonly #call: CallTime | undefined;
  readonly #isRepeatable: boolean;
  readonly #claim: Claim | undefined;
  /** The keys of each call that has asked for locks, whether or not it got them. */
  readonly #wanted: (readonly Uint8Array[])[] = [];
  #choice: ReadRange | undefined;
  #state: TransactionState = { type: 'active' };

  constructor(begin: Beginning, options: BeginOptions, codec: DataCodec<Data>, deps: ClientDependencies) {
    this.attempt = begin.attempt;
    this.#begin = begin;
    this.#call = begin.call;
    this.#isRepeatable = begin.isRepeatable;
    this.#claim = begin.claim;
    this.#hasSnapshot = begin.hasNoSnapshot !== true;
    this.#mayPresume = begin.mayPresume === true;
    this.#options = options;
    this.#rows = new CommitRows(deps.indexes);
    this.#codec = codec;
    this.#deps = deps;
    this.#writes = new WriteBuffer(deps.config);
    this.#locks = new HeldLocks(begin.start, begin.startMs, this.#writes, deps);
    this.#checked = options.isolation === 'serializable' ? new ReadSet() : undefined;
    this.#reads = this.#checked ?? (begin.claim && new ReadSet());
  }

  /** The start timestamp, while the transaction goes on. */
  get snapshotVersion(): bigint | undefined {
    return hasEnded(this.#state) ? undefined : this.#locks.start;
  }

  /** The transaction's timestamps, once it is committed. */
  get committed(): { readonly commit: bigint; readonly start: bigint } | undefined {
    return this.#state.type === 'committed' ? this.#state : undefined;
  }

  async get(key: DataInput, options?: unknown): Promise<Data | undefined> {
    this.#use();
    return this.#view.get(key, options);
  }

  async getMany(keys: readonly DataInput[], options?: unknown): Promise<(Data | undefined)[]> {
    this.#use();
    return this.#view.getMany(keys, options);
  }

  scan(options?: ScanOptions): AsyncGenerator<Pair<Data>> {
    return this.#scan(ownScanOptions(options));
  }

  async *#scan(options: ScanOptions): AsyncGenerator<Pair<Data>> {
    this.#use();
    for await (const pair of this.#view.scanOwn(options)) {
      yield pair;
      this.#use();
    }
  }

  put(key: DataInput, value: DataInput, options?: unknown): void {
    checkOptionsOf.put(options);
    const bytes = toBytes('value', value);
    this.#writeStored(toKey('key', key), bytes);
  }

  delete(key: DataInput, options?: unknown): void {
    checkOptionsOf.delete(options);
    this.#writeStored(toKey('key', key), undefined);
  }

  entries(): EntryAccess {
    this.#usesCollections = true;
    const view = () => {
      this.#use();
      return this.#view;
    };
    return {
      reader: () => this.#open.writing?.then(view) ?? view(),
      write: (key, value, name) => this.#writeInTurn(key, value, name),
      lock: (key, options) => this.#readForUpdate([key], options, true).then(([value]) => value),
      lockMany: (keys, options) => this.#readForUpdate(keys, options, true),
    };
  }

  /** Runs work of a collection's layer before the commit, once however often it is given. Its failure is that of the commit. */
  beforeCommit(step: () => Promise<void>): void {
    this.#checkActive();
    this.#refuseFixed();
    this.#open.noteWrite();
    this.#beforeCommit ??= new Set();
    this.#beforeCommit.add(step);
  }

  /**
   * Presumes the state of a key that the transaction will write, in the place of a read. If the key is in another state, the commit has a
   * conflict. This is for the client's own layers, and needs `leaderTimestamps` to be offered.
   */
  presume(key: Uint8Array, pair: BytePair | undefined, name?: string): void {
    this.#use();
    this.#refuseFixed();
    this.#presumed.add(key, pair, name);
  }

  /**
   * Names the range from which the transaction has chosen the keys that it writes. Its next run may choose others, and so claims the whole
   * range. The commit does not check the range. This is for the client's own layers.
   */
  noteChoice(range: ReadRange): void {
    this.#choice = range;
  }

  /** Has the upkeep of indexes read everything, because presumptions have just failed. */
  forgoPresumptions(): void {
    this.#mayPresume = false;
  }

  /** A fence is read only at the commit, so a lock that follows still counts as the first call. */
  fence(holder: FenceHolder): void {
    this.#checkActive();
    this.#refuseFixed();
    this.addFence(fenceOf(holder));
  }

  /** As `fence`, for a layer above. */
  addFence(fence: Fence): void {
    this.#fences.push(fence);
  }

  async getForUpdate(data: DataInput, options: LockOptions = {}): Promise<Data | undefined> {
    checkOptionsOf.getForUpdate(options);
    const [value] = await this.#readForUpdate([toKey('key', data)], options, false);
    return value === undefined ? undefined : this.#codec.decode(value);
  }

  async getManyForUpdate(keys: readonly DataInput[], options: LockOptions = {}): Promise<(Data | undefined)[]> {
    checkOptionsOf.getManyForUpdate(options);
    if (!Array.isArray(keys))
      throw new TransactionError('invalidArgument', `keys: must be an array, got ${typeof keys}`);
    const stored = Array.from(keys, (key) => toKey('key', key));
    return (await this.#readForUpdate(stored, options, false)).map((value) => value && this.#codec.decode(value));
  }

  async #readForUpdate(keys: readonly Uint8Array[], { waitMs }: LockOptions, areEntries: boolean) {
    const isFirst = this.#calls === 0;
    this.#use();
    this.#refuseFixed();
    const { config } = this.#deps;
    if (keys.length > config.maxTransactionKeys)
      throw new TransactionError(
        'transactionTooLarge',
        `keys: ${keys.length} keys, the limit is ${config.maxTransactionKeys}`,
      );
    for (const key of keys) checkKeySize(key, config);
    checkMs('waitMs', waitMs);
    this.#wanted.push(keys);
    const time = this.#time(waitMs);
    let values: (Uint8Array | undefined)[];
    const lockEntries = async () => {
      await requireFeature(this.#deps.clusterVersion, 'collections', time);
      await this.#open.writing;
      return this.#lock(keys, isFirst, time);
    };
    const lock = () => this.#guard(areEntries ? lockEntries : () => this.#lock(keys, isFirst, time), time);
    const locking = this.#open.locking?.then(lock, lock) ?? lock();
    this.#open.locking = locking;
    try {
      values = await locking;
    } catch (error) {
      // It has still seen nothing, and may begin anew with the next call.
      const isGivenUp = error instanceof TransactionError && error.code === 'lockTimeout';
      // The closure may go on without these keys, and its next run must not wait in line for them.
      if (isGivenUp) this.#wanted.splice(this.#wanted.indexOf(keys), 1);
      if (isFirst && isGivenUp && this.#calls === 1) this.#calls = 0;
      throw error;
    }
    return keys.map((key, at) => (this.#writes.get(key) ?? { value: values[at] }).value);
  }

  /** @deprecated Use `getForUpdate`. Kept for programs written against 0.5. */
  async lockAhead(keys: readonly Uint8Array[]): Promise<void> {
    for (const key of keys) await this.#readForUpdate([key], {}, false);
  }

  async commit(): Promise<void> {
    const mayReadOn =
      this.#begin.isOfProgram === true && (this.#reader ?? this.#open.locking ?? this.#open.writing) !== undefined;
    if (this.#state.type === 'active' && (mayReadOn || (this.#call === undefined && this.#open.hasReads))) {
      const failure = await this.#open.finish(this.#deps.runtime.timers, () => this.isWriting);
      if (failure !== undefined) this.#fail(failure);
    } else if (this.#open.locking !== undefined) {
      // The prewrite has to know every key that is locked.
      await this.#open.locking.catch(() => {});
    }
    this.#use();
    const time = this.#time();
    if (this.#usesCollections || this.#rows.areMissing || this.#fences.length > 0) {
      await this.#prepareCollections(time);
      // No wait may lie between this check and the change of the state, or a rollback could get in between.
      this.#checkActive();
    }
    const locks = this.#locks;
    const { start } = locks;
    if (this.#writes.size === 0 && !locks.hasKeysForUpdate) {
      this.#enter({ type: 'committed', start, commit: start });
      return;
    }
    if (time.remainingMs === 0) throw time.explain(time.late('the time was over before its commit could begin'));
    const givesWay = this.#isRepeatable || !this.#hasSnapshot;
    // The leaders would say the same, but only after the transaction had locked keys in other regions.
    const earlierLocks = locks.earlier;
    const taken = givesWay && earlierLocks === 'none' ? this.#firstClaimedKey() : undefined;
    if (taken !== undefined) throw this.#fail(lostTo(taken));
    this.#enter({ type: 'committing' });
    const { mutations, primary } = locks.beginPrewrite(this.#rows.schemaVersions, this.#presumptions);
    // A transaction without writes needs no validation: it is serialized at its snapshot.
    const reads = this.#writes.size > 0 ? this.#checked : undefined;
    const validate =
      reads === undefined && !this.#rows.areLate
        ? undefined
        : async (commit: bigint, step: CallTime) => reads?.validateFor(this.#validator(commit), this.#deps, step);
    const plan = {
      start,
      primary,
      mutations,
      restsOn: this.#restsOn,
      givesWay,
      hasTimeToGiveWay: () => this.#hasTimeToGiveWay,
      earlierLocks,
      claim: this.#claim,
      keepAlive: () => locks.keepAlive(),
      ttlMs: () => locks.ttlMs(),
    };
    const committer = new Committer(plan, this.#deps, validate);
    try {
      await committer.run(time);
    } catch (cause) {
      const run = { isPresuming: this.#restsOnPresumptions, isRepeatable: this.#isRepeatable };
      const error = await this.#rows.failureOf(cause, run, time);
      if (error === undefined) {
        this.#enter({ type: 'active' });
        return this.commit();
      }
      if (error.code === 'lockTimeout') {
        this.#enter({ type: 'active' });
        throw error;
      }
      locks.stopRenewal();
      this.#enter({ type: 'failed', error });
      // Others need not wait for the rollback by hand. What may be committed is left alone.
      if (error.code === 'outcomeUnknown' || committer.leftByConflict === 'nothing') locks.abandon();
      else this.#deps.inBackground(() => locks.rollBack(committer.leftByConflict === 'locks', committer.lockedKeys));
      throw error;
    }
    locks.stopRenewal();
    this.#enter({ type: 'committed', start, commit: committer.committedAt });
  }

  async rollback(options?: CloseOptions): Promise<void> {
    checkOptionsOf.rollback(options);
    const { type } = this.#state;
    if (type === 'committed' || type === 'committing') {
      throw new TransactionError(
        'transactionEnded',
        `the transaction is ${type === 'committed' ? '' : 'being '}committed`,
      );
    }
    if (type === 'active') this.#enter({ type: 'rolledBack' });
    const { closeWaits, inBackground, runtime } = this.#deps;
    // The call that runs a closure limits the wait by itself.
    const isLimited = this.#call === undefined && this.#locks.primary !== undefined && closeWaits !== undefined;
    const undoing = this.#locks.rollBack(false).then(
      () => (isLimited ? closeWaits.noteAnswer() : undefined),
      (error: unknown) => runtime.logger.debug('locks of a transaction are left to their ttl', { error }),
    );
    if (!isLimited) return undoing;
    inBackground(() => undoing);
    closeWaits.follow(undoing);
    await closeWaits.waitOrWarn(undoing, Closing.of(runtime, options), 'the rollback of a transaction');
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#state.type === 'active' || this.#state.type === 'failed') await this.rollback();
  }

  /** The keys that the transaction has written or locked, in ascending order. */
  get ownKeys(): readonly Uint8Array[] {
    return this.#locks.keys();
  }

  /** What the next run has to have to itself, after this one has lost. */
  get usedKeys(): UsedKeys {
    const expired = this.#checked?.expiredKey;
    const written = [...this.ownKeys, ...this.#wanted.flat(), ...(expired === undefined ? [] : [expired])];
    // A scan that stops early may stop elsewhere each time. If the part that was read did not suffice, the whole range is claimed.
    const ranges = this.#claim === undefined ? this.#checked?.ranges : this.#checked?.askedRanges;
    const read = this.#checked?.keys;
    return { written, read, ranges: this.#choice === undefined ? ranges : [...(ranges ?? []), this.#choice] };
  }

  get hasRead(): boolean {
    return this.#reader !== undefined || this.#locks.hasKeysForUpdate;
  }

  /** @deprecated The key of the first get that went to a store. Kept for programs written against 0.5. */
  get firstKey(): Uint8Array | undefined {
    return this.#reader?.firstKey;
  }

  /** The error with which the transaction has failed. */
  get error(): TransactionError | undefined {
    return this.#state.type === 'failed' ? this.#state.error : undefined;
  }

  /** Whether a layer above has work under way that will end with a write. */
  protected get isWriting(): boolean {
    return false;
  }

  get #view(): ViewReader<Data> {
    this.#reader ??= new ViewReader(this.#newReader(), this.#codec, {
      config: this.#deps.config,
      time: () => this.#time(),
      writes: this.#writes,
      reads: this.#reads,
      guard: (work) => this.#guard(work),
    });
    return this.#reader;
  }

  get #presumed(): Presumptions {
    this.#presumptions ??= new Presumptions();
    return this.#presumptions;
  }

  get #isPresuming(): boolean {
    return (this.#presumptions?.size ?? 0) > 0;
  }

  get #restsOn(): CommitPlan['restsOn'] {
    if (!this.#hasSnapshot) return 'noSnapshot';
    if (this.#isPresuming) return 'presumptions';
    const isFresh =
      this.#call !== undefined && !this.#caughtUpTo && this.#deps.timestamps.isJustGiven(this.#locks.start);
    return isFresh ? 'freshSnapshot' : 'snapshot';
  }

  /** The first written key that another transaction of this client has to itself. */
  #firstClaimedKey(): Uint8Array | undefined {
    const line = this.#deps.resolver.claims;
    if (line.size === 0 || this.#claim?.hasOvertaken || !this.#hasTimeToGiveWay) return undefined;
    const isOther = ({ owner }: { readonly owner: number }): boolean => owner !== this.#claim?.id;
    for (const [name, { key }] of this.#writes.byKey) if (line.holdersOf(name).some(isOther)) return key;
    return undefined;
  }

  /** Whether the call could wait in line and run once more. Only a given time has to include that run. */
  get #hasTimeToGiveWay(): boolean {
    const { startMs, timeOfRuns: time } = this.#begin;
    if (time === undefined) return true;
    return time.remainingMs > reserveMs(time) + (time.isGiven ? this.#deps.runtime.clock.monotonicMs() - startMs : 0);
  }

  /** A claim's run goes before others. A first run gives way to all, and of two that cannot run again the earlier goes first. */
  #validator(commit: bigint): Validator {
    const { start } = this.#locks;
    const isClaimed = this.#claim !== undefined;
    const goesBefore = (other: bigint): boolean => isClaimed || other > start;
    return { start, commit, goesBefore, givesWay: this.#isRepeatable && !isClaimed, claimId: this.#claim?.id };
  }

  #newReader(): SnapshotReader {
    return this.#hasSnapshot
      ? new SnapshotReader(this.#caughtUpTo ?? this.#locks.start, this.#deps)
      : new PresumedReader(this.#presumed, this.#deps);
  }

  /** @throws {TransactionError} when the transaction has ended, with its error if it has failed. */
  #use(): void {
    this.#calls += 1;
    this.#checkActive();
  }

  #checkActive(): void {
    if (this.#claim?.failure !== undefined) this.#fail(this.#claim.failure);
    if (this.#state.type === 'failed') throw this.#state.error;
    if (this.#state.type === 'active') {
      if (this.#deps.isClosed()) throw new TransactionError('closed', 'the client is closed');
      return;
    }
    const what = this.#state.type === 'committing' ? 'is being committed' : 'has ended';
    throw new TransactionError('transactionEnded', `the transaction ${what}; was an await forgotten?`);
  }

  /** Writes a key as it is stored. */
  #writeStored(key: Uint8Array, value: Uint8Array | undefined, name?: string): void {
    this.#use();
    this.#refuseFixed();
    this.#open.noteWrite();
    this.#writes.set(key, value, name);
  }

  /** Keeps the order of writes while a value is still being checked. A refusal reaches the next read, and the commit. */
  #writeInTurn(key: Uint8Array, value: Uint8Array | Promise<Uint8Array> | undefined, name?: string): void {
    if (this.#open.writing === undefined && !(value instanceof Promise)) {
      this.#writeStored(key, value, name);
      return;
    }
    this.#use();
    this.#refuseFixed();
    this.#open.noteWrite();
    this.#open.writing = Promise.all([this.#open.writing, value]).then(([, bytes]) => this.#writes.set(key, bytes));
    this.#open.writing.catch(() => {});
  }

  /** Ends the transaction if a value is refused, the cluster has older nodes, or a fence is higher. */
  async #prepareCollections(time: CallTime): Promise<void> {
    try {
      for (const step of this.#beforeCommit ?? []) {
        await step();
        this.#beforeCommit?.delete(step);
      }
      await this.#open.writing;
      await requireFeature(this.#deps.clusterVersion, 'collections', time);
      // A key that is not written has no mutation that could carry its presumption, and a fence is read in a snapshot.
      const isUnchecked = this.#presumptions?.areAmong(this.#writes.byKey) === false;
      if (isUnchecked || (!this.#hasSnapshot && this.#fences.length > 0)) throw new PresumptionError();
      for (const fence of this.#locks.isOpen ? this.#fences : []) {
        // Without writes nothing is checked at the commit, so the fence is read as it is now.
        const version = this.#writes.size === 0 ? await time.timestamp(this.#deps.timestamps) : this.#locks.start;
        const raised = fence.raise(await new SnapshotReader(version, this.#deps).get(fence.key, time));
        if (raised !== undefined) this.#writes.set(fence.key, raised);
        // The holder's transactions only read the fence, so that they do not conflict with each other.
        else this.#checked = (this.#checked ?? new ReadSet()).addKey(fence.key);
      }
      this.#checkActive();
      const adding = this.#locks.isOpen || this.#rows.areMissing ? this.#addRowsAlone(time) : undefined;
      if (adding !== undefined) await adding;
      this.#rows.areMissing = false;
    } catch (cause) {
      const error = time.explain(cause);
      if (error.code === 'lockTimeout') throw error;
      // As after any commit that has failed, others need not wait for the locks of the earlier try.
      if (this.#rows.areMissing && this.#state.type === 'active')
        this.#deps.inBackground(() => this.#locks.rollBack(false));
      throw this.#fail(error);
    }
  }

  /** Adds the rows of indexes, and takes no call meanwhile, since a further write would have no rows. */
  #addRowsAlone(time: CallTime): Promise<void> | undefined {
    const adding = this.#rows.add(this.#writes, () => this.#basis(), time);
    if (adding === undefined) return undefined;
    this.#enter({ type: 'committing' });
    return adding.finally(() => this.#enter({ type: 'active' }));
  }

  #basis(): CommitBasis {
    const locks = this.#locks;
    // A store checks no presumption of a key that is locked already.
    const isChecked = locks.earlier === 'none' && this.#deps.leaderTimestamps.areOffered;
    const mayPresume = isChecked && (this.#restsOnPresumptions || (this.#mayPresume && this.#hasTimeToRunAgain));
    return {
      reader: this.#newReader(),
      presumptions: mayPresume ? this.#presumed : undefined,
      mayHaveFound: () => this.#reader?.hasFoundOthers === true,
      foundEntry: (key) => this.#reader?.foundEntry(key),
      hasPresumedRows: false,
    };
  }

  get #restsOnPresumptions(): boolean {
    return this.#isPresuming || !this.#hasSnapshot;
  }

  /** Whether the call has used at most a quarter of its time, so that a wrong presumption does not make the call fail. */
  get #hasTimeToRunAgain(): boolean {
    return this.#call !== undefined && this.#call.waitLeftMs > 3 * this.#call.spentMs;
  }

  #refuseFixed(): void {
    if (this.#locks.isOpen) return;
    const text = 'a commit was tried, so that the writes are fixed: commit again, or roll back and begin anew';
    throw new TransactionError('invalidArgument', text);
  }

  /** Runs a read, or with `time` a call that locks. A failure that ends the transaction is told by every later one too. */
  async #guard<T>(work: () => Promise<T>, time?: CallTime): Promise<T> {
    if (time === undefined) this.#open.beginRead();
    try {
      return await work();
    } catch (cause) {
      const error = time?.explain(cause) ?? toTransactionError(cause);
      const isEnd = error.isLostRace || error.code === 'snapshotExpired';
      throw isEnd ? this.#fail(error) : error;
    } finally {
      if (time === undefined) this.#open.endRead();
    }
  }

  /** The locks stay until the transaction is rolled back: the caller decides when others may go on. */
  #fail(error: TransactionError): TransactionError {
    if (this.#state.type === 'active') this.#enter({ type: 'failed', error });
    return error;
  }

  /** The time of a call that begins now. A time that was given to the closure holds for all its calls together. */
  #time(waitMs?: number): CallTime {
    const call = this.#call;
    if (call?.isGiven !== true) return new CallTime(this.#deps, this.#options, waitMs);
    return waitMs === undefined ? call : call.waitingFor(waitMs);
  }

  /**
   * Locks keys and reads them. A failure after a lost answer ends the transaction: a key may be locked, and a prewrite would take that
   * lock for its own work and write nothing.
   */
  async #lock(keys: readonly Uint8Array[], isFirst: boolean, time: CallTime): Promise<(Uint8Array | undefined)[]> {
    const tx: LockingTransaction = {
      locks: this.#locks,
      claim: this.#claim,
      hasRead: () => this.hasRead,
      mayRunAgain: () => this.#isRepeatable && this.#hasTimeToGiveWay,
      checkOpen: () => {
        this.#checkActive();
        this.#refuseFixed();
      },
      catchUp: (commit, key) => this.#catchUp(commit, key, time),
    };
    const locker = new KeyLocker(tx, isFirst, time, this.#deps);
    try {
      return await locker.lock(keys);
    } catch (cause) {
      if (!locker.hasLostAnswer) throw cause;
      const error = time.explain(cause);
      const text = `the answer to a request for a lock was lost (${error.message})`;
      const facts = { key: keys[0], cause };
      throw this.#fail(error.code === 'lockTimeout' ? new TransactionError('conflict', text, facts) : error);
    }
  }

  /**
   * Moves the snapshot to now, if a key that was just locked has a later commit. Locked keys cannot have changed, and all other reads are
   * checked. Without this, a closure that locks busy keys in turn would lose one run for each.
   */
  async #catchUp(newest: bigint, key: Uint8Array, time: CallTime): Promise<void> {
    const start = this.#caughtUpTo ?? this.#locks.start;
    if (newest <= start) return;
    const reads = this.#reads;
    try {
      const now = await time.timestamp(this.#deps.timestamps);
      const size = reads?.size;
      await reads?.validateFor({ ...this.#validator(now), start, isMidway: true }, this.#deps, time);
      const isChecked = reads === undefined ? this.#reader === undefined : reads.size === size;
      if (!isChecked || now < newest) throw lostTo(key, newest);
      this.#caughtUpTo = now;
      this.#reader?.moveTo(this.#newReader());
    } catch (cause) {
      // The next run claims the reads too.
      this.#checked = reads;
      throw this.#fail(time.explain(cause));
    }
  }

  #enter(state: TransactionState): void {
    assertTransition(this.#state, state);
    this.#state = state;
    if (state.type === 'committed' && this.#writes.size > 0) {
      const { floor } = this.#deps.nearby.session;
      this.#presumptions?.noteHeld(floor);
      floor.noteWrite(this.#writes.byKey.values(), state.commit);
    }
    if (hasEnded(state)) this.#deps.onEnd(this);
  }
}
