import { flotillapb, kvrpcpb } from '@flotilla/protocol';
import { keyText } from '@flotilla/region';
import { assert, optionCheck } from '@flotilla/runtime';
import { clusterKeyOf } from '@flotilla/txn-format';
import { type BeginOptions, checkMs, type LockOptions } from './begin-options.ts';
import { CallTime } from './call-time.ts';
import type { ClientDependencies, KeptGenerations } from './client-dependencies.ts';
import { Committer } from './committer.ts';
import { type DataCodec, type DataInput, toBytes, toKey } from './data-codec.ts';
import { type Fence, type FenceHolder, fenceOf, raisedFence } from './fences.ts';
import { HeartBeat } from './heart-beat.ts';
import { lockAhead } from './lock-ahead.ts';
import { yieldTo } from './lock-wait.ts';
import { type RoutableMutation, refusalOf } from './prewriter.ts';
import { ReadSet } from './read-set.ts';
import { ownScanOptions, type Pair, type ReadView, type ScanOptions, ViewReader } from './read-view.ts';
import type { Reservation } from './reservation.ts';
import { SnapshotReader } from './snapshot-reader.ts';
import { TransactionError, toTransactionError } from './transaction-error.ts';
import { undo } from './undo.ts';
import { checkKeySize, WriteBuffer } from './write-buffer.ts';

/** The calls of a transaction between its begin and its end. */
export interface TransactionBody<Data> extends ReadView<Data> {
  /** How often the closure has been called by now; 1 the first time. */
  readonly attempt: number;
  /** Writes a key when the transaction commits; the transaction itself sees it at once. */
  put(key: DataInput, value: DataInput): void;
  /** Deletes a key when the transaction commits. */
  delete(key: DataInput): void;
  /**
   * Reads a key and keeps others from writing it until the end, whether or not it is there. As the very first call, with no read beside it, it sees the newest
   * value; later on a key that has changed since the transaction began is a `conflict`.
   */
  getForUpdate(key: DataInput, options?: LockOptions): Promise<Data | undefined>;
}

/** Reads stored keys in one snapshot. */
export type PairReader = Pick<ViewReader<unknown>, 'ownWrites' | 'readPairs' | 'scanPairs'>;

/** Reads, writes and locks the stored keys of collections in one transaction. */
export interface EntryAccess {
  /** A promise while values that were written before are still being checked. */
  readonly reader: () => PairReader | Promise<PairReader>;
  write(key: Uint8Array, value: Uint8Array | Promise<Uint8Array> | undefined): void;
  lock(key: Uint8Array, options: LockOptions): Promise<Uint8Array | undefined>;
}

/** A transaction that is ended by hand. Left without a commit, as by `await using`, it is rolled back. */
export interface Transaction<Data> extends TransactionBody<Data>, AsyncDisposable {
  /**
   * Writes everything, or nothing. After `lockTimeout` the transaction can be committed again or rolled back.
   *
   * @throws {TransactionError} with code `outcomeUnknown` when nobody can tell; with any other, nothing was written.
   */
  commit(): Promise<void>;
  /** Gives everything up. Never fails, also after a failure and when it is called again. */
  rollback(): Promise<void>;
}

type State =
  | { readonly type: 'active' | 'committing' | 'committed' | 'rolledBack' }
  | { readonly type: 'failed'; readonly error: TransactionError };

/** How a transaction begins. */
export interface Beginning {
  readonly start: bigint;
  /** The monotonic time at which the start timestamp was asked for. */
  readonly startMs: number;
  readonly attempt: number;
  /** The time of the one call that runs the whole transaction; `undefined` for a transaction that is ended by hand. */
  readonly call: CallTime | undefined;
  /** Whether the transaction is run again after a conflict. */
  readonly isRepeatable: boolean;
  /** That of the one call. */
  readonly reservation?: Reservation | undefined;
}

const checkOptionsOf = {
  put: optionCheck<object>('tx.put', {}),
  delete: optionCheck<object>('tx.delete', {}),
  getForUpdate: optionCheck<LockOptions>('tx.getForUpdate', { waitMs: true }),
};

const { Op } = kvrpcpb;
const noBytes = new Uint8Array(0);
/** A commit learns of the indexes of one collection in each round. */
const maxLateRounds = 1_024;

/** A transaction of one client: reads one snapshot, keeps its writes to itself, and commits them at once. */
export class ClientTransaction<Data> implements Transaction<Data> {
  readonly attempt: number;
  /** Set once the transaction is committed. */
  committed: { readonly commit: bigint; readonly start: bigint } | undefined;
  readonly #deps: ClientDependencies;
  readonly #codec: DataCodec<Data>;
  readonly #options: BeginOptions;
  readonly #writes: WriteBuffer;
  /** Keys that are locked for update. */
  readonly #locked = new Map<string, Uint8Array>();
  readonly #reads: ReadSet | undefined;
  /** What is checked at the commit: all reads of a serializable transaction, and fences. */
  #checked: ReadSet | undefined;
  readonly #fences: Fence[] = [];
  /** Checks of values by asynchronous schemas, which the commit waits for. */
  #pendingWrites: Promise<void> | undefined;
  #usesCollections = false;
  /** Set once the rows of indexes are among the writes. */
  #generations: KeptGenerations | undefined;
  /** How often rows were added after a prewrite. The primary lock may lack them in its list of keys, so then only its commit decides. */
  #lateRounds = 0;
  /** Steps that read and write just before the commit. */
  #lastSteps: Set<() => Promise<void>> | undefined;
  /** Made at the first read of a snapshot. */
  #reader: ViewReader<Data> | undefined;
  #start: bigint;
  /** The timestamp of the snapshot: the start timestamp, unless keys were locked ahead. */
  #version: bigint;
  #startMs: number;
  #primary: Uint8Array | undefined;
  #heartBeat: HeartBeat | undefined;
  /** The last `getForUpdate`. Such calls run one after another: the first decides the start timestamp and the primary key. */
  #locking: Promise<unknown> | undefined;
  /** How many calls it has had. */
  #calls = 0;
  /** Whether a commit has been tried: what it has locked can no longer be changed. */
  #isFixed = false;
  #isUndone = false;
  readonly #call: CallTime | undefined;
  readonly #isRepeatable: boolean;
  readonly #reservation: Reservation | undefined;
  #state: State = { type: 'active' };

  constructor(begin: Beginning, options: BeginOptions, codec: DataCodec<Data>, deps: ClientDependencies) {
    this.attempt = begin.attempt;
    this.#call = begin.call;
    this.#isRepeatable = begin.isRepeatable;
    this.#reservation = begin.reservation;
    this.#start = begin.start;
    this.#version = begin.start;
    this.#startMs = begin.startMs;
    this.#options = options;
    this.#codec = codec;
    this.#deps = deps;
    this.#writes = new WriteBuffer(deps.config);
    this.#reads = options.isolation === 'serializable' ? new ReadSet() : undefined;
    this.#checked = this.#reads;
  }

  /** The start timestamp, while the transaction goes on. */
  get snapshotVersion(): bigint | undefined {
    return this.#state.type === 'active' || this.#state.type === 'committing' ? this.#start : undefined;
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
      reader: () => this.#pendingWrites?.then(view) ?? view(),
      write: (key, value) => this.#writeInTurn(key, value),
      lock: (key, options) => this.#readForUpdate(key, options, true),
    };
  }

  /** Runs a step of a collection's layer before the commit, once however often it is given. Its failure is that of the commit. */
  beforeCommit(step: () => Promise<void>): void {
    this.#checkActive();
    this.#refuseFixed();
    this.#lastSteps ??= new Set();
    this.#lastSteps.add(step);
  }

  fence(holder: FenceHolder): void {
    this.#use();
    this.#refuseFixed();
    this.#fences.push(fenceOf(holder));
  }

  async getForUpdate(data: DataInput, options: LockOptions = {}): Promise<Data | undefined> {
    checkOptionsOf.getForUpdate(options);
    const value = await this.#readForUpdate(toKey('key', data), options, false);
    return value === undefined ? undefined : this.#codec.decode(value);
  }

  async #readForUpdate(key: Uint8Array, { waitMs }: LockOptions, isEntry: boolean): Promise<Uint8Array | undefined> {
    const isFirst = this.#calls === 0;
    this.#use();
    this.#refuseFixed();
    checkKeySize(key, this.#deps.config);
    checkMs('waitMs', waitMs);
    const time = this.#time(waitMs);
    let value: Uint8Array | undefined;
    const lockEntry = async () => {
      await this.#deps.requireCollections(time);
      await this.#pendingWrites;
      return this.#lock(key, isFirst, time);
    };
    const lock = () => this.#guard(isEntry ? lockEntry : () => this.#lock(key, isFirst, time), time);
    const locking = this.#locking?.then(lock, lock) ?? lock();
    this.#locking = locking;
    try {
      value = await locking;
    } catch (error) {
      // It has still seen nothing, and may begin anew with the next call.
      const isGivenUp = error instanceof TransactionError && error.code === 'lockTimeout';
      if (isFirst && isGivenUp && this.#calls === 1) this.#calls = 0;
      throw error;
    }
    const own = this.#writes.get(key);
    return own === undefined ? value : own.value;
  }

  /** Locks keys before anything is read, and moves the snapshot behind what was written to them. */
  async lockAhead(keys: readonly Uint8Array[]): Promise<void> {
    this.#use();
    for (const key of keys) this.#locked.set(keyText(key), key);
    this.#primary = keys[0] as Uint8Array;
    const locker = { start: this.#start, ttlMs: () => this.#ttlMs() };
    const time = this.#time();
    await this.#guard(() => lockAhead(keys, locker, this.#deps, time), time);
    this.#keepAlive(this.#primary);
    this.#version = await this.#guard(() => time.renewed().timestamp(this.#deps.timestamps), time);
    this.#reader = undefined;
  }

  async commit(): Promise<void> {
    // The prewrite has to know every key that is locked.
    if (this.#locking !== undefined) await this.#locking.catch(() => {});
    this.#use();
    const time = this.#time();
    if (this.#usesCollections || this.#fences.length > 0) await this.#prepareCollections(time);
    if (this.#writes.size === 0 && this.#locked.size === 0) {
      this.committed = { commit: this.#start, start: this.#start };
      this.#end({ type: 'committed' });
      return;
    }
    if (time.remainingMs === 0) throw time.explain(time.late('the time was over before its commit could begin'));
    const commitsAtStart = this.#call !== undefined && this.#deps.timestamps.isJustGiven(this.#start);
    this.#state = { type: 'committing' };
    const isSecondTry = this.#isFixed;
    const mayHaveLocks = isSecondTry || this.#locked.size > 0;
    this.#isFixed = true;
    const mutations = this.#mutations();
    const primary = this.#primary ?? (mutations[0] as RoutableMutation).mutation.key;
    this.#primary = primary;
    // A transaction without writes needs no validation: it is serialized at its snapshot.
    const reads = this.#writes.size > 0 ? this.#checked : undefined;
    const start = this.#start;
    const validate =
      reads === undefined && this.#lateRounds === 0
        ? undefined
        : async (commit: bigint, round: number, step: CallTime) =>
            reads?.validate(start, { commit, round }, this.#deps, step);
    const plan = {
      start,
      primary,
      mutations,
      commitsAtStart,
      isRepeatable: this.#isRepeatable,
      isSecondTry,
      mayHaveLocks,
      reservation: this.#reservation,
      keepAlive: () => this.#keepAlive(primary),
      ttlMs: () => this.#ttlMs(),
    };
    const committer = new Committer(plan, this.#deps, validate);
    try {
      await committer.run(time);
      this.committed = { commit: committer.committedAt, start };
      this.#end({ type: 'committed' });
    } catch (cause) {
      const error = await this.#failureOfCommit(cause, time);
      if (error === undefined) {
        this.#state = { type: 'active' };
        return this.commit();
      }
      if (error.code === 'lockTimeout') {
        this.#state = { type: 'active' };
        throw error;
      }
      this.#end({ type: 'failed', error });
      // Others need not wait for the rollback by hand. What may be committed is left alone.
      if (error.code === 'outcomeUnknown' || committer.leftByConflict === 'nothing') this.#isUndone = true;
      else this.#deps.inBackground(() => this.#undo(committer.leftByConflict === 'locks'));
      throw error;
    }
  }

  async rollback(): Promise<void> {
    const { type } = this.#state;
    if (type === 'committed' || type === 'committing') {
      throw new TransactionError(
        'transactionEnded',
        `the transaction is ${type === 'committed' ? '' : 'being '}committed`,
      );
    }
    if (type !== 'failed') this.#end({ type: 'rolledBack' });
    await this.#undo(false).catch((error: unknown) => {
      this.#deps.runtime.logger.debug('locks of a transaction are left to their ttl', { error });
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#state.type === 'active' || this.#state.type === 'failed') await this.rollback();
  }

  /** The keys that it has written or locked, in ascending order. */
  get ownKeys(): readonly Uint8Array[] {
    return this.#writes.size === 0 && this.#locked.size === 0
      ? []
      : this.#mutations().map(({ mutation }) => mutation.key);
  }

  get hasRead(): boolean {
    return this.#reader !== undefined || this.#locked.size > 0;
  }

  /** The error with which the transaction has failed. */
  get error(): TransactionError | undefined {
    return this.#state.type === 'failed' ? this.#state.error : undefined;
  }

  get #view(): ViewReader<Data> {
    this.#reader ??= new ViewReader(new SnapshotReader(this.#version, this.#deps), this.#codec, {
      config: this.#deps.config,
      time: () => this.#time(),
      writes: this.#writes,
      reads: this.#reads,
      guard: (work) => this.#guard(work),
    });
    return this.#reader;
  }

  /** @throws {TransactionError} when the transaction has ended, with its error if it has failed. */
  #use(): void {
    this.#calls += 1;
    this.#checkActive();
  }

  #checkActive(): void {
    if (this.#state.type === 'failed') throw this.#state.error;
    if (this.#state.type === 'active') {
      if (this.#deps.isClosed()) throw new TransactionError('closed', 'the client is closed');
      return;
    }
    const what = this.#state.type === 'committing' ? 'is being committed' : 'has ended';
    throw new TransactionError('transactionEnded', `the transaction ${what}; was an await forgotten?`);
  }

  /** Writes a key as it is stored. */
  #writeStored(key: Uint8Array, value: Uint8Array | undefined): void {
    this.#use();
    this.#refuseFixed();
    this.#writes.set(key, value);
  }

  /** Keeps the order of writes while a value is still being checked. A refusal reaches the next read, and the commit. */
  #writeInTurn(key: Uint8Array, value: Uint8Array | Promise<Uint8Array> | undefined): void {
    if (this.#pendingWrites === undefined && !(value instanceof Promise)) {
      this.#writeStored(key, value);
      return;
    }
    this.#use();
    this.#refuseFixed();
    this.#pendingWrites = Promise.all([this.#pendingWrites, value]).then(([, bytes]) => this.#writes.set(key, bytes));
    this.#pendingWrites.catch(() => {});
  }

  /** Ends the transaction if a value is refused, the cluster has older nodes, or a fence is higher. */
  async #prepareCollections(time: CallTime): Promise<void> {
    try {
      for (const step of this.#lastSteps ?? []) {
        await step();
        this.#lastSteps?.delete(step);
      }
      await this.#pendingWrites;
      await this.#deps.requireCollections(time);
      for (const fence of this.#isFixed ? [] : this.#fences) {
        // Without writes nothing is checked at the commit, so the fence is read as it is now.
        const version = this.#writes.size === 0 ? await time.timestamp(this.#deps.timestamps) : this.#version;
        const raised = raisedFence(fence, await new SnapshotReader(version, this.#deps).get(fence.key, time));
        if (raised !== undefined) this.#writes.set(fence.key, raised);
        // The holder's transactions only read the fence, so that they do not conflict with each other.
        else this.#checked = (this.#checked ?? new ReadSet()).addKey(fence.key);
      }
      const adding = this.#isFixed ? undefined : this.#addRows(time);
      if (adding !== undefined) await adding;
    } catch (cause) {
      const error = toTransactionError(cause);
      throw error.code === 'lockTimeout' ? error : this.#fail(error);
    }
    this.#checkActive();
  }

  /** No write is taken meanwhile, since it would have no rows. */
  #addRows(time: CallTime): Promise<void> | undefined {
    const state = this.#state;
    const adding = this.#deps.indexes.addRows(this.#writes, this.#version, time);
    if (adding === undefined) return undefined;
    this.#state = { type: 'committing' };
    return adding
      .then((generations) => {
        this.#generations = generations;
      })
      .finally(() => {
        this.#state = state;
      });
  }

  /** The error with which a commit ends; `undefined` if it has met indexes that it did not know, and now has their rows. */
  async #failureOfCommit(cause: unknown, time: CallTime): Promise<TransactionError | undefined> {
    try {
      if (!(await this.#deps.indexes.learnFrom(cause, time))) return toTransactionError(cause);
      // A new run leaves no rows of a dropped index behind.
      if ((this.#generations !== undefined && this.#isRepeatable) || this.#lateRounds === maxLateRounds) {
        return new TransactionError('conflict', 'the indexes of a collection have changed');
      }
      this.#lateRounds += 1;
      this.#generations = undefined;
      await this.#addRows(time);
      return undefined;
    } catch (error) {
      return time.explain(error);
    }
  }

  #refuseFixed(): void {
    if (!this.#isFixed) return;
    const text = 'a commit was tried, so that the writes are fixed: commit again, or roll back and begin anew';
    throw new TransactionError('invalidArgument', text);
  }

  /** Runs a call; a failure that ends the transaction is told by every later one too. */
  async #guard<T>(work: () => Promise<T>, time?: CallTime): Promise<T> {
    try {
      return await work();
    } catch (cause) {
      const error = time?.explain(cause) ?? toTransactionError(cause);
      const isEnd = error.isRetryable || error.code === 'snapshotExpired';
      throw isEnd ? this.#fail(error) : error;
    }
  }

  /** The locks stay until the transaction is rolled back: the caller decides when others may go on. */
  #fail(error: TransactionError): TransactionError {
    if (this.#state.type === 'active') {
      this.#state = { type: 'failed', error };
      this.#deps.onEnd(this);
    }
    return error;
  }

  /** The time of a call that begins now. A time that was given to the closure holds for all its calls together. */
  #time(waitMs?: number): CallTime {
    const call = this.#call;
    if (call?.isGiven !== true) return new CallTime(this.#deps, this.#options, waitMs);
    return waitMs === undefined ? call : call.waitingFor(waitMs);
  }

  /**
   * Locks a key and reads it. A failure after a lost answer ends the transaction: the key may be locked, and a prewrite would take that
   * lock for its own work and write nothing.
   */
  async #lock(key: Uint8Array, isFirst: boolean, time: CallTime): Promise<Uint8Array | undefined> {
    let hasLostAnswer = false;
    try {
      return await this.#acquire(key, isFirst, time, () => {
        hasLostAnswer = true;
      });
    } catch (cause) {
      if (!hasLostAnswer) throw cause;
      const error = time.explain(cause);
      const text = `the answer to a request for a lock was lost (${error.message})`;
      throw this.#fail(error.code === 'lockTimeout' ? new TransactionError('conflict', text, { key, cause }) : error);
    }
  }

  /** A transaction that has done nothing yet begins anew where that helps. */
  async #acquire(
    key: Uint8Array,
    isFirst: boolean,
    time: CallTime,
    onUnknownOutcome: () => void,
  ): Promise<Uint8Array | undefined> {
    const { inBackground, requests } = this.#deps;
    const { kvPessimisticLock } = flotillapb.Transactions;
    while (true) {
      if (isFirst) await this.#beginAnew(time);
      this.#checkActive();
      const start = this.#start;
      const build = (context: kvrpcpb.Context) => {
        return kvrpcpb.PessimisticLockRequest.create({
          context,
          keys: [key],
          primaryLock: this.#primary ?? key,
          startVersion: start,
          lockTtl: this.#ttlMs(),
          forUpdateTs: this.#version,
          returnValues: true,
        });
      };
      const answer = await requests.single('lock', key, kvPessimisticLock, build, time.options, onUnknownOutcome);
      const [error] = answer.errors;
      if (error === undefined) {
        if (this.#state.type !== 'active' && !this.#locked.has(keyText(key))) {
          // The transaction has ended meanwhile, without knowing of this lock.
          inBackground(() =>
            undo({ start, primary: key, keys: [key], isPrewritten: false, hasConflict: false }, this.#deps),
          );
        }
        this.#checkActive();
        this.#locked.set(keyText(key), key);
        this.#primary ??= key;
        this.#keepAlive(this.#primary);
        const [value] = answer.values;
        return value?.isFound === true ? value.value : undefined;
      }
      if (error.locked === undefined) {
        if (isFirst && !this.hasRead && error.conflict !== undefined) continue;
        throw refusalOf(error);
      }
      await yieldTo([error.locked], { start, primary: this.#primary }, this.#deps, time);
    }
  }

  /** Moves the start to now, unless another call has begun to read the snapshot, or to commit. */
  async #beginAnew(time: CallTime): Promise<void> {
    const startMs = this.#deps.runtime.clock.monotonicMs();
    const start = await time.timestamp(this.#deps.timestamps);
    if (this.hasRead || this.#isFixed) return;
    this.#startMs = startMs;
    this.#start = start;
    this.#version = start;
  }

  /** Counts from the start timestamp, as locks do. */
  #ttlMs(): number {
    const { config, runtime } = this.#deps;
    return Math.ceil(runtime.clock.monotonicMs() - this.#startMs) + config.lockTtlMs;
  }

  #keepAlive(primary: Uint8Array): void {
    this.#heartBeat ??= new HeartBeat(this.#start, primary, this.#deps, () => this.#ttlMs());
  }

  #end(state: State): void {
    this.#state = state;
    this.#heartBeat?.stop();
    this.#deps.onEnd(this);
  }

  /** In the order of their keys, so that the smallest is the primary where none is locked. */
  #mutations(): RoutableMutation[] {
    const writes = this.#writes.byKey;
    const names = [...writes.keys()];
    for (const name of this.#locked.keys()) if (!writes.has(name)) names.push(name);
    assert(names.length > 0, 'a commit has something to write');
    const mutations: RoutableMutation[] = [];
    for (const name of names.sort()) {
      const write = writes.get(name);
      const key = write?.key ?? (this.#locked.get(name) as Uint8Array);
      const op = write === undefined ? Op.Lock : write.value === undefined ? Op.Del : Op.Put;
      const mutation = kvrpcpb.Mutation.create({
        op,
        key,
        value: write?.value ?? noBytes,
        pessimistic: this.#locked.has(name),
        indexGeneration: this.#generations?.get(name),
      });
      mutations.push({ mutation, clusterKey: clusterKeyOf(key) });
    }
    return mutations;
  }

  /** Rolls back the transaction's locks in the cluster, once. */
  async #undo(hasConflict: boolean): Promise<void> {
    this.#heartBeat?.stop();
    const primary = this.#primary;
    if (primary === undefined || this.#isUndone) return;
    this.#isUndone = true;
    const isPrewritten = this.#isFixed;
    const keys = isPrewritten ? this.#mutations().map(({ mutation }) => mutation.key) : [...this.#locked.values()];
    await undo({ start: this.#start, primary, keys, isPrewritten, hasConflict }, this.#deps);
  }
}
