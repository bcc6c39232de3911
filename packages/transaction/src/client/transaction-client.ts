import type { RawClientConfig } from '@flotilla/client';
import { type ClusterReach, createRouting, type Routing } from '@flotilla/client/routing';
import { optionCheck, TransientMap } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import type { CollectionCallOptions } from '../collection/call-options.ts';
import { ChangeFeeds } from '../collection/change-feed.ts';
import type { CollectionFactory } from '../collection/collection-calls.ts';
import { type CollectionOptions, CollectionShape } from '../collection/collection-shape.ts';
import { listCollections } from '../collection/entry-ranges.ts';
import { type CollectionParts, RoutedCollection } from '../collection/routed-collection.ts';
import { physicalOf, timestampOf } from '../timestamp.ts';
import { TimestampSource } from '../timestamp-source.ts';
import { type BeginOptions, checkBeginOptions } from './begin-options.ts';
import type { ClientParts } from './client-parts.ts';
import { collectionSupport } from './collection-support.ts';
import { resolveTransactionConfig, routingConfigOf, type TransactionConfig } from './config.ts';
import { codecOf, type DataCodec, type DataOf, type TransactionEncoding } from './data-codec.ts';
import { HeartBeats } from './heart-beats.ts';
import { historyStart } from './history-start.ts';
import { LockResolver } from './lock-resolver.ts';
import { type ReadView, type Snapshot, ViewReader } from './read-view.ts';
import { RegionRequests } from './region-requests.ts';
import { Retries } from './retries.ts';
import { RetryQueue } from './retry-queue.ts';
import { SecondaryCommits } from './secondary-commits.ts';
import { SnapshotHold } from './snapshot-hold.ts';
import { SnapshotReader } from './snapshot-reader.ts';
import { TimeBudget, unlessCancelled } from './time-budget.ts';
import { ClientTransaction, type CollectionCalls, type Transaction, type TransactionBody } from './transaction.ts';
import { TransactionError, toTransactionError } from './transaction-error.ts';
import { collectVersions, type GarbageCollectionResult } from './version-collector.ts';

/** The dependencies of a client of transactions. */
export interface TransactionClientOptions extends ClusterReach {
  readonly config?: Partial<TransactionConfig> | undefined;
  /** How stores are asked. */
  readonly routing?: Partial<RawClientConfig> | undefined;
}

/** How the closure of `transaction` is run. */
export interface TransactionOptions extends BeginOptions {
  /** How often it is run at most; as configured unless given. */
  readonly attempts?: number | undefined;
}

/** Which state a snapshot shows. */
export interface SnapshotOptions {
  /** How long ago, in milliseconds; now unless given. */
  readonly agoMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Transactions over any keys of a cluster. Every call rejects with a `TransactionError` of a stable `code`. */
export interface TransactionClient<Data> {
  /**
   * Runs `body` and commits its writes, all of them or none; resolves with the result of `body`. After a `conflict` or a `deadlock`, `body`
   * runs again with a new snapshot, so that its other effects, such as sending a mail, may happen several times. An error that `body`
   * throws rolls the transaction back and reaches the caller unchanged.
   */
  transaction<Result>(
    body: (tx: TransactionBody<Data>) => Promise<Result>,
    options?: TransactionOptions,
  ): Promise<Result>;
  /** Begins a transaction that the caller commits or rolls back. Nothing runs it again. */
  begin(options?: BeginOptions): Promise<Transaction<Data>>;
  /** A view of the cluster as it is now, or was. A view blocks nobody, never conflicts, and need not be closed. */
  snapshot(options?: SnapshotOptions): Promise<ReadView<Data>>;
  /**
   * Forgets versions that are older than `lifetimeMs`, unless a live transaction may read them. Storage nodes do so by themselves.
   * The call waits up to an hour for each region; `signal` ends it earlier.
   */
  collect(lifetimeMs: number, signal?: AbortSignal): Promise<GarbageCollectionResult>;
  /** Waits for what goes on in the background, then ends the connections. */
  close(): Promise<void>;
}

/** A `TransactionClient` with collections, as `createTransactionClient` makes it. */
export interface WholeTransactionClient<Data> extends TransactionClient<Data> {
  transaction<Result>(
    body: (tx: TransactionBody<Data> & CollectionCalls) => Promise<Result>,
    options?: TransactionOptions,
  ): Promise<Result>;
  begin(options?: BeginOptions): Promise<Transaction<Data> & CollectionCalls>;
  snapshot(options?: SnapshotOptions): Promise<Snapshot<Data>>;
  /** A named set of keys. This makes no call. @throws {TransactionError} with code `invalidArgument`. */
  readonly collection: CollectionFactory;
  /** The names of the collections that hold keys, in ascending order. */
  collections(options?: CollectionCallOptions): Promise<string[]>;
}

/**
 * A client whose keys and values come back as `encoding` says, as bytes unless given; they can be given as text or as bytes.
 *
 * @throws {TransactionConfigError} or {RawClientConfigError} with code `invalidConfig`.
 */
export function createTransactionClient<Encoding extends TransactionEncoding = 'bytes'>(
  options: TransactionClientOptions & { readonly encoding?: Encoding | undefined },
): WholeTransactionClient<DataOf<Encoding>> {
  return new RoutingTransactionClient(options, codecOf(options.encoding));
}

const begin = { isolation: true, timeoutMs: true, signal: true } as const;
const checkOptionsOf = {
  transaction: optionCheck<TransactionOptions>('transaction', { ...begin, attempts: true }),
  begin: optionCheck<BeginOptions>('begin', begin),
  snapshot: optionCheck<SnapshotOptions>('snapshot', { agoMs: true, signal: true }),
};

/** The longest that one retry keeps others of the client waiting. */
const maxTurnMs = 1_000;

class RoutingTransactionClient<Data> implements WholeTransactionClient<Data> {
  readonly collection = ((name: string, options?: CollectionOptions) => {
    return new RoutedCollection(new CollectionShape(name, options), this.#entries);
  }) as CollectionFactory;
  readonly #entries: CollectionParts;
  readonly #parts: ClientParts;
  readonly #codec: DataCodec<Data>;
  readonly #routing: Routing;
  readonly #schedulerClient: SchedulerClient;
  readonly #hold: SnapshotHold;
  readonly #retryQueue: RetryQueue;
  readonly #background = new TransientMap<Promise<unknown>, Promise<unknown>>();
  #isClosed = false;

  constructor(options: TransactionClientOptions, codec: DataCodec<Data>) {
    const { runtime, schedulerClient } = options;
    const config = resolveTransactionConfig(options.config);
    const routingConfig = routingConfigOf(options.routing);
    const routing = createRouting({ ...options, config: routingConfig });
    const requests = new RegionRequests(routing.caller, routing.directory);
    const timestamps = new TimestampSource(schedulerClient, runtime.timers);
    const resolver = new LockResolver(requests, timestamps);
    this.#codec = codec;
    this.#retryQueue = new RetryQueue(runtime.timers, maxTurnMs);
    this.#routing = routing;
    this.#schedulerClient = schedulerClient;
    this.#parts = {
      config,
      // Half of the time after which an attempt is given up.
      maxWaitMs: Math.min(1_000, Math.floor(routingConfig.attemptTimeoutMs / 2)),
      heartBeats: new HeartBeats(runtime.timers, config.lockTtlMs),
      requests,
      resolver,
      secondaries: new SecondaryCommits(requests, runtime.timers, config.requestTimeoutMs),
      runtime,
      timestamps,
      isOwn: (start) => this.#hold.isFollowed(start),
      requireCollections: collectionSupport(schedulerClient, runtime, config.timeoutMs),
      historyStart: historyStart(schedulerClient),
      followUse: (version) => this.#hold.followUse(version),
      isClosed: () => this.#isClosed,
      onEnd: (transaction) => this.#hold.forget(transaction),
      inBackground: (work) => this.#follow(work()),
    };
    this.#hold = new SnapshotHold(this.#parts);
    this.#entries = {
      ...this.#parts,
      turns: this.#retryQueue,
      feeds: new ChangeFeeds(this.#parts),
      transact: (body, options) => this.#run(body, options),
    };
  }

  collections(options?: CollectionCallOptions): Promise<string[]> {
    return listCollections(this.#entries, options);
  }

  transaction<Result>(
    body: (tx: TransactionBody<Data> & CollectionCalls) => Promise<Result>,
    options: TransactionOptions = {},
  ): Promise<Result> {
    return this.#run(body, options);
  }

  async #run<Result>(
    body: (tx: ClientTransaction<Data>) => Promise<Result>,
    options: TransactionOptions,
  ): Promise<Result> {
    checkOptionsOf.transaction(options);
    this.#checkOpen();
    checkBeginOptions(options);
    if (typeof body !== 'function') {
      throw new TransactionError('invalidArgument', `body: must be a function, got ${typeof body}`);
    }
    const { config, runtime } = this.#parts;
    const attempts = options.attempts ?? config.maxAttempts;
    if (!Number.isSafeInteger(attempts) || attempts < 1) {
      throw new TransactionError('invalidArgument', `attempts: must be a whole number of at least 1, got ${attempts}`);
    }
    const budget = new TimeBudget(runtime.clock, config, options.timeoutMs ?? config.timeoutMs, options.signal);
    const { isolation, signal } = options;
    let retries: Retries | undefined;
    try {
      for (let attempt = 1; ; attempt += 1) {
        const tx = await this.#begin({ isolation, signal, timeoutMs: budget.remainingMs }, attempt, attempts);
        try {
          if (retries !== undefined && retries.keysAhead.length > 0) await tx.lockAhead(retries.keysAhead);
          const result = await body(tx);
          await tx.commit();
          return result;
        } catch (error) {
          await tx.rollback().catch(() => {});
          const failure = tx.error;
          if (failure !== undefined) failure.attempts = attempt;
          const isOurs = failure?.isRetryable === true && comesFrom(error, failure);
          if (!isOurs || attempt >= attempts) throw error;
          retries ??= new Retries(this.#retryQueue.ticket(), this.#parts, budget, isolation !== 'serializable');
          await retries.after(tx);
          if (budget.remainingMs <= 0) throw error;
        }
      }
    } finally {
      retries?.end();
    }
  }

  async begin(options: BeginOptions = {}): Promise<Transaction<Data> & CollectionCalls> {
    checkOptionsOf.begin(options);
    this.#checkOpen();
    checkBeginOptions(options);
    return this.#begin(options, 1);
  }

  async snapshot(options: SnapshotOptions = {}): Promise<Snapshot<Data>> {
    checkOptionsOf.snapshot(options);
    const { agoMs = 0, signal } = options;
    this.#checkOpen();
    if (!Number.isFinite(agoMs) || agoMs < 0) {
      throw new TransactionError('invalidArgument', `agoMs: must be at least 0, got ${String(agoMs)}`);
    }
    const { config, runtime } = this.#parts;
    const now = await unlessCancelled(this.#parts.timestamps.next(), signal).catch(rethrow);
    const version = now - timestampOf(Math.min(Math.round(agoMs), physicalOf(now)), 0);
    const noteUse = this.#hold.followUse(version);
    return new ViewReader(new SnapshotReader(version, this.#parts), this.#codec, {
      config,
      budget: () => {
        noteUse();
        return new TimeBudget(runtime.clock, config, config.timeoutMs, signal);
      },
      guard: async (work) => {
        try {
          return await work();
        } catch (error) {
          throw toTransactionError(error);
        }
      },
    });
  }

  async collect(lifetimeMs: number, signal?: AbortSignal): Promise<GarbageCollectionResult> {
    try {
      return await collectVersions(this.#parts, this.#schedulerClient, lifetimeMs, signal);
    } catch (error) {
      throw toTransactionError(error);
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#entries.feeds.close();
    this.#hold.close();
    this.#parts.heartBeats.close();
    while (this.#background.size > 0) await Promise.allSettled(this.#background.values());
    this.#routing.close();
  }

  #checkOpen(): void {
    if (this.#isClosed) throw new TransactionError('closed', 'the client is closed');
  }

  /** `attempts` is given for the runs of a closure. */
  #begin(options: BeginOptions, attempt: number, attempts?: number): Promise<ClientTransaction<Data>> {
    const { config, runtime, timestamps } = this.#parts;
    const startMs = runtime.clock.monotonicMs();
    const budget = new TimeBudget(runtime.clock, config, options.timeoutMs ?? config.timeoutMs, options.signal);
    return unlessCancelled(timestamps.next(budget), options.signal).then((start) => {
      const transaction = new ClientTransaction(
        { start, startMs, attempt, isOneCall: attempts !== undefined, isRepeatable: attempt < (attempts ?? 1) },
        options,
        this.#codec,
        this.#parts,
      );
      this.#hold.follow(transaction);
      return transaction;
    }, rethrow);
  }

  #follow(work: Promise<unknown>): void {
    if (this.#background.has(work)) return;
    const forget = (): boolean => this.#background.delete(work);
    this.#background.set(work, work);
    work.then(forget, (error: unknown) => {
      forget();
      this.#parts.runtime.logger.debug('a transaction is left for others to clean up', { error });
    });
  }
}

function rethrow(error: unknown): never {
  throw toTransactionError(error);
}

/** Whether an error is the transaction's own, or was thrown because of it. */
function comesFrom(error: unknown, failure: TransactionError): boolean {
  for (let current = error, depth = 0; depth < 8; depth += 1) {
    if (current === failure) return true;
    if (!(current instanceof Error)) return false;
    current = current.cause;
  }
  return false;
}
