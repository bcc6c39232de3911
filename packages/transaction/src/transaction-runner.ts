import { inspect } from 'node:util';
import { currentCall, type RawClientConfig, type StoreChannels } from '@flotilla/client';
import { type CallKind, type ClusterReach, createRouting, type Routing } from '@flotilla/client/routing';
import {
  beginOuterRead,
  type CollectionCalls,
  type ConfinedDependencies,
  DatabaseSnapshot,
  DatabaseTransaction,
  type Home,
  homeOf,
  runAsClosure,
} from '@flotilla/collection';
import type { Queue, TransactionQueue } from '@flotilla/queue';
import {
  type CloseOptions,
  CloseWaits,
  Closing,
  type Milliseconds,
  type TemporalInstant,
  TransientMap,
} from '@flotilla/runtime';
import { ClusterVersionTracker, type SchedulerClient } from '@flotilla/scheduler-client';
import type { Many } from '@flotilla/txn-client';
import {
  admit,
  type BeginOptions,
  CallTime,
  type ClientDependencies,
  checkBeginOptions,
  checkMs,
  checkSignal,
  type DataCodec,
  type DataInput,
  type FirstScan,
  HeartBeats,
  historyStart,
  type IndexUpkeep,
  LeaderTimestamps,
  type LockOptions,
  LockResolver,
  NearbyReader,
  NearbyReplicas,
  type OuterRead,
  optionCheck,
  type ReadView,
  RegionRequests,
  resolveTransactionConfig,
  routingConfigOf,
  SecondaryCommits,
  SnapshotHold,
  SnapshotReader,
  TimestampSource,
  type Transaction,
  type TransactionConfig,
  TransactionError,
  toTransactionError,
} from '@flotilla/txn-client';
import { readerAt } from './past-snapshot.ts';
import { Retries, type Run } from './retries.ts';

/** The dependencies of a client of transactions. */
export interface TransactionClientOptions extends ClusterReach {
  readonly config?: Partial<TransactionConfig> | undefined;
  /** How stores are asked. */
  readonly routing?: Partial<RawClientConfig> | undefined;
  /** Shared with the program's other clients, so that their closes wait for a silent cluster only once. */
  readonly closeWaits?: CloseWaits | undefined;
}

/** How the closure of `transaction` is run. */
export interface TransactionOptions extends BeginOptions {
  /** How often it is run at most; as configured unless given. */
  readonly attempts?: number | undefined;
}

/** Which state a snapshot shows. */
export interface SnapshotOptions {
  /** How long ago, in milliseconds; now unless given. Entries that have expired since are left out. */
  readonly agoMs?: Milliseconds | undefined;
  /**
   * A time, in the place of `agoMs`: a `Date`, Unix time in milliseconds, or a text such as `'2027-01-05T14:03:00Z'` or `'20m'`. The
   * snapshot has all commits up to the end of that millisecond, and also the entries that have expired since. A time that is no longer
   * kept rejects with the code `snapshotExpired`.
   */
  readonly at?: Date | TemporalInstant | number | string | undefined;
  /** Accepts a state that is up to this many milliseconds old, which the nearest replicas then answer from. */
  readonly maxStaleMs?: Milliseconds | undefined;
  readonly signal?: AbortSignal | undefined;
  /** The time of this call, and of each read; the configured time unless given. */
  readonly timeoutMs?: Milliseconds | undefined;
}

/** What a transaction does with collections, locks and queues. */
export type JoinCalls = CollectionCalls & {
  /** Adds jobs to a queue in this transaction. */
  in<Value, Input>(queue: Queue<Value, Input>): TransactionQueue<Input>;
  /**
   * Calls `work` at once, and returns its result. In it the database takes the writes and transactions that it refuses inside a callback. They
   * are no part of this transaction: they outlast its rollback, and each attempt repeats them. The commit does not check the reads of `work`.
   */
  outside<Result>(work: () => Result): Result;
  /** As `getForUpdate` for a list, with one request for each region. The values have the order of the keys. */
  getManyForUpdate<Data>(
    this: ReadView<Data>,
    keys: Many<DataInput>,
    options?: LockOptions,
  ): Promise<(Data | undefined)[]>;
};

/** How a closure is run, apart from its caller's options. */
export interface RunPlan {
  /** The weight with which the call waits for admission. Without one it is the client's own work, or a part of a call, and does not wait. */
  readonly weight?: number | undefined;
  /** Whether the closure is the program's own. Any other has snapshot isolation. */
  readonly isOfProgram?: boolean;
  /** Whether the first run goes without a snapshot, where it can. */
  readonly beginsWithoutSnapshot?: boolean;
  /** For a part of a call: when the call's time began to run, by the monotonic clock. */
  readonly sinceMs?: number | undefined;
  /** For a call that only reads, and that the callback of a transaction has made through the outer handle. */
  readonly outerRead?: OuterRead | undefined;
}

/** How a snapshot is taken, apart from its caller's options. */
interface SnapshotPlan extends Pick<RunPlan, 'outerRead' | 'sinceMs'> {
  /** The scan with which a snapshot of the present begins. */
  readonly first?: FirstScan | undefined;
}

/** A transaction of the program mostly reads and then writes. */
export const transactionWeight = 2;

/** The program goes on with a snapshot, or a transaction that it ends by hand, after the call that has begun it. */
const opening: CallKind = { line: 'others', isRequestsOnly: true };

const byHand: Run = { attempt: 1, isRepeatable: false };

const begin = { isolation: true, timeoutMs: true, signal: true } as const;
const checkOptionsOf = {
  transaction: optionCheck<TransactionOptions>('transaction', { ...begin, attempts: true }),
  begin: optionCheck<BeginOptions>('begin', begin),
  snapshot: optionCheck<SnapshotOptions>('snapshot', {
    agoMs: true,
    at: true,
    maxStaleMs: true,
    signal: true,
    timeoutMs: true,
  }),
};

/** Begins and runs the transactions and snapshots of one client, and owns its connections. Collections and queues are built on this. */
export class TransactionRunner<Data> {
  readonly deps: ClientDependencies;
  readonly home: Home;
  readonly channels: StoreChannels;
  readonly closeWaits: CloseWaits;
  readonly #codec: DataCodec<Data>;
  readonly #routing: Routing;
  readonly #schedulerClient: SchedulerClient;
  readonly #hold: SnapshotHold;
  readonly #background = new TransientMap<Promise<unknown>, Promise<unknown>>();
  #isClosed = false;

  constructor(options: TransactionClientOptions, codec: DataCodec<Data>, indexes: IndexUpkeep) {
    const { runtime, schedulerClient } = options;
    const config = resolveTransactionConfig(options.config);
    const routingConfig = routingConfigOf(options.routing);
    const routing = createRouting({ ...options, config: routingConfig });
    const requests = new RegionRequests(routing.caller, routing.directory);
    const timestamps = new TimestampSource(schedulerClient, runtime.timers);
    const isOfDeadProcess = (options.routes ?? options).localStore?.isOfDeadProcess;
    const resolver = new LockResolver(requests, timestamps, isOfDeadProcess);
    const clusterVersion = new ClusterVersionTracker(schedulerClient, runtime);
    this.#codec = codec;
    this.#routing = routing;
    this.#schedulerClient = schedulerClient;
    this.channels = routing.channels;
    this.closeWaits = options.closeWaits ?? new CloseWaits(runtime);
    this.home = homeOf(options);
    this.deps = {
      config,
      // Half of the time after which an attempt is given up.
      maxWaitMs: Math.min(1_000, Math.floor(routingConfig.attemptTimeoutMs / 2)),
      heartBeats: new HeartBeats(runtime.timers, config.lockTtlMs),
      indexes,
      nearby: new NearbyReplicas({ ...routing, localStore: (options.routes ?? options).localStore, runtime }),
      requests,
      resolver,
      secondaries: new SecondaryCommits(requests, runtime.timers, config.requestTimeoutMs),
      runtime,
      timestamps,
      leaderTimestamps: new LeaderTimestamps(timestamps, runtime, config.leaderTimestamps ?? true),
      isOwn: (start) => this.#hold.isFollowed(start),
      isOfDeadProcess,
      clusterVersion,
      historyStart: historyStart(schedulerClient),
      followUse: (snapshot) => this.#hold.followUse(snapshot),
      isClosed: () => this.#isClosed,
      closeWaits: this.closeWaits,
      onEnd: (transaction) => this.#hold.forget(transaction),
      inBackground: (work) => this.#follow(work()),
    };
    this.#hold = new SnapshotHold(this.deps);
  }

  /** See `TransactionClient.transaction`. This is not `async`, so that a transaction that waits in a burst takes less memory. */
  run<Result>(
    body: (tx: DatabaseTransaction<Data> & JoinCalls) => Promise<Result>,
    given: TransactionOptions,
    plan: RunPlan = {},
  ): Promise<Result> {
    try {
      const options = checkOptionsOf.transaction(given);
      const attempts = this.#checkedAttempts(body, options);
      const { signal, timeoutMs } = options;
      if (plan.weight === undefined) {
        const time = new CallTime(this.deps, { signal, timeoutMs }, undefined, plan.sinceMs);
        return this.#repeat(body, options, attempts, time, plan);
      }
      return admit(this.deps, options, plan.weight, (time) => {
        this.#checkOpen();
        return this.#repeat(body, options, attempts, time, plan);
      });
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Checks the arguments of `run`, and returns how often the closure may run. */
  #checkedAttempts(body: unknown, options: TransactionOptions): number {
    this.#checkOpen();
    checkBeginOptions(options);
    if (typeof body !== 'function') {
      throw new TransactionError('invalidArgument', `body: must be a function, got ${typeof body}`);
    }
    const attempts = options.attempts ?? this.deps.config.maxAttempts;
    if (!Number.isSafeInteger(attempts) || attempts < 1) {
      throw new TransactionError(
        'invalidArgument',
        `attempts: must be a whole number of at least 1, got ${inspect(attempts)}`,
      );
    }
    return attempts;
  }

  /** Runs a closure until it commits, or must not be run again. */
  async #repeat<Result>(
    body: (tx: DatabaseTransaction<Data> & JoinCalls) => Promise<Result>,
    options: TransactionOptions,
    attempts: number,
    time: CallTime,
    plan: RunPlan,
  ): Promise<Result> {
    const { clock } = this.deps.runtime;
    const { isOfProgram = false } = plan;
    const retries = new Retries(this.deps, attempts, time, isOfProgram);
    try {
      while (true) {
        const call = retries.isFirstRun ? time : time.renewed();
        const beganMs = clock.monotonicMs();
        const skipsSnapshot = retries.isFirstRun && plan.beginsWithoutSnapshot === true;
        const tx =
          (skipsSnapshot ? this.#beginWithoutSnapshot(options, call) : undefined) ??
          (await this.#begin(options, retries.runWithSnapshot(), call, plan.outerRead));
        currentCall()?.noteRun();
        retries.noteBegun(tx.snapshotVersion as bigint);
        try {
          const result = await (isOfProgram ? runAsClosure(this.home, 'transaction', () => body(tx), tx) : body(tx));
          await tx.commit();
          return result;
        } catch (error) {
          const runMs = clock.monotonicMs() - beganMs;
          retries.release();
          const rollback = tx.rollback();
          this.#follow(rollback);
          await retries.settle(rollback);
          await retries.awaitNext(error, tx, runMs);
        }
      }
    } finally {
      retries.release();
    }
  }

  async begin(given: BeginOptions = {}): Promise<Transaction<Data> & JoinCalls> {
    const options = checkOptionsOf.begin(given);
    this.#checkOpen();
    checkBeginOptions(options);
    return admit(this.deps, options, transactionWeight, (time) => this.#begin(options, byHand, time), opening);
  }

  /** A snapshot for the program, which waits for admission. Its versions are held from now on, since the first read may come late. */
  async admittedSnapshot(given: SnapshotOptions = {}): Promise<DatabaseSnapshot<Data>> {
    const options = checkOptionsOf.snapshot(given);
    const outerRead = options.agoMs === undefined && options.at === undefined ? beginOuterRead(this.home) : undefined;
    const take = async (time: CallTime) => {
      const snapshot = await this.snapshot(options, { sinceMs: time.options.sinceMs, outerRead });
      snapshot.keepOpen();
      return snapshot;
    };
    return admit(this.deps, options, 1, take, opening);
  }

  async snapshot(
    options: SnapshotOptions = {},
    { first, outerRead, sinceMs }: SnapshotPlan = {},
  ): Promise<DatabaseSnapshot<Data>> {
    const { agoMs, at, maxStaleMs, signal, timeoutMs } = options;
    this.#checkOpen();
    checkMs('timeoutMs', timeoutMs);
    checkMs('maxStaleMs', maxStaleMs);
    checkSignal(signal);
    if (maxStaleMs !== undefined && (agoMs !== undefined || at !== undefined)) {
      throw new TransactionError('invalidArgument', 'maxStaleMs: cannot be combined with a time of the past');
    }
    const limits = { signal, timeoutMs };
    const time = new CallTime(this.deps, limits, undefined, sinceMs);
    const nearby = outerRead === undefined ? NearbyReader.for(this.deps, maxStaleMs, { type: 'all' }) : undefined;
    if (nearby !== undefined) {
      await nearby.snapshot.take(time).catch(rethrow);
      return this.#snapshotOf(nearby, limits);
    }
    if (first !== undefined) {
      const reader = await SnapshotReader.forScan(first.range, first.pairs, this.deps, time).catch(rethrow);
      return this.#snapshotOf(reader, limits, outerRead);
    }
    const reader = await readerAt(options, this.deps, this.#schedulerClient, time).catch(rethrow);
    return this.#snapshotOf(reader, limits, outerRead);
  }

  #snapshotOf(
    reader: SnapshotReader,
    limits: Pick<SnapshotOptions, 'signal' | 'timeoutMs'>,
    outerRead?: OuterRead,
  ): DatabaseSnapshot<Data> {
    const use = this.#hold.followUse(reader);
    reader.memory.marks = outerRead?.marks;
    return new DatabaseSnapshot(this.home, reader, this.#codec, {
      config: this.deps.config,
      time: () => {
        use.note();
        return new CallTime(this.deps, limits);
      },
      use,
      reads: outerRead,
      guard: (work) => {
        if (reader.isEnded) {
          const text = 'the snapshot has ended with the block of its `await using`';
          return Promise.reject(new TransactionError('transactionEnded', text));
        }
        // The first read at a replica chooses the version that has to be held.
        return (reader.version === 0n ? work().finally(() => use.note()) : work()).catch(rethrow);
      },
    });
  }

  /** Waits for what goes on in the background, then ends the connections. */
  async close(options?: CloseOptions): Promise<void> {
    this.#isClosed = true;
    this.#hold.close();
    this.deps.heartBeats.close();
    if (this.#background.size > 0) {
      const settled = this.#settleBackground();
      const what = 'the removal of the locks of ended transactions';
      this.closeWaits.follow(settled);
      await this.closeWaits.waitOrWarn(settled, Closing.of(this.deps.runtime, options), what);
    }
    this.deps.nearby.close();
    this.#routing.close();
  }

  async #settleBackground(): Promise<void> {
    const noteAnswer = (): void => this.closeWaits.noteAnswer();
    while (this.#background.size > 0) {
      await Promise.allSettled([...this.#background.values()].map((work) => work.then(noteAnswer)));
    }
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new TransactionError('closed', 'the client is closed');
  }

  #beginWithoutSnapshot(options: BeginOptions, call: CallTime): (DatabaseTransaction<Data> & JoinCalls) | undefined {
    const id = this.deps.leaderTimestamps.takeWriteId();
    if (id === undefined) return undefined;
    const { start, startMs } = id;
    const beginning = { start, startMs, hasNoSnapshot: true, attempt: 1, call, isRepeatable: false, isOfLibrary: true };
    const transaction = new DatabaseTransaction(this.home, beginning, options, this.#codec, this.deps);
    return transaction as DatabaseTransaction<Data> & JoinCalls;
  }

  /** All steps of a closure's run share `time`. */
  async #begin(
    options: BeginOptions,
    run: Run,
    time: CallTime,
    outerRead?: OuterRead,
  ): Promise<DatabaseTransaction<Data> & JoinCalls> {
    const deps = this.deps;
    const startMs = deps.runtime.clock.monotonicMs();
    try {
      const beginning = {
        start: await time.timestamp(deps.timestamps),
        startMs,
        ...run,
        call: run === byHand ? undefined : time,
        outerRead,
      };
      const transaction = new DatabaseTransaction(this.home, beginning, options, this.#codec, deps);
      this.#hold.follow(transaction);
      // The type `Queue` hides the method by which a queue is `Joinable`.
      return transaction as DatabaseTransaction<Data> & JoinCalls;
    } catch (cause) {
      throw time.explain(cause);
    }
  }

  #follow(work: Promise<unknown>): void {
    if (this.#background.has(work)) return;
    const forget = (): boolean => this.#background.delete(work);
    this.#background.set(work, work);
    work.then(forget, (error: unknown) => {
      forget();
      this.deps.runtime.logger.debug('a transaction is left for others to clean up', { error });
    });
  }
}

function rethrow(error: unknown): never {
  throw toTransactionError(error);
}

/** What a schema change needs of a client. */
export function confinedDependenciesOf(transactions: TransactionRunner<Uint8Array>): ConfinedDependencies {
  return {
    ...transactions.deps,
    transact: (body, options) => transactions.run(body, options),
    snapshotReader: (options) => transactions.snapshot(options),
  };
}
