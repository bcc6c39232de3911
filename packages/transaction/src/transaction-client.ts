import {
  beginOuterRead,
  type ChangeCalls,
  ChangeFeeds,
  type ChangesOptions,
  type CollectionCallOptions,
  type CollectionDependencies,
  type CollectionFactory,
  type CollectionOptions,
  CollectionShape,
  type CollectionSize,
  commitsOf,
  estimateSizes,
  IndexMaintainer,
  listCollections,
  listIndexedCollections,
  type MigrateOptions,
  type MigrationCalls,
  type MigrationResult,
  type MigrationSteps,
  migrate,
  RoutedCollection,
  rebuildIndexes,
  refuseInClosures,
  removeRetiredRows,
  type Snapshot,
  UpdateLines,
} from '@flotilla/collection';
import {
  QueueActivity,
  type QueueCalls,
  type QueueDependencies,
  type QueueFactory,
  type QueueOptions,
  queueCollectionPrefix,
  queueDependencies,
  StoredQueue,
} from '@flotilla/queue';
import { assert, type CloseOptions, Closing, closeOptionCheck, SingleClose } from '@flotilla/runtime';
import type { SchedulerClient } from '@flotilla/scheduler-client';
import type { Transaction, TransactionBody } from '@flotilla/txn-client';
import {
  type BeginOptions,
  codecOf,
  collectVersions,
  type DataCodec,
  type DataOf,
  type GarbageCollectionResult,
  RetryQueue,
  type TransactionEncoding,
  toTransactionError,
} from '@flotilla/txn-client';
import {
  type JoinCalls,
  type RunPlan,
  type SnapshotOptions,
  type TransactionClientOptions,
  type TransactionOptions,
  TransactionRunner,
  transactionWeight,
} from './transaction-runner.ts';

/** The longest that one update, or one round of a worker, keeps others of the client waiting. */
const maxHoldMs = 1_000;

/** Transactions over any keys of a cluster. Every call rejects with a `TransactionError` of a stable `code`. */
export interface TransactionClient<Data> extends MigrationCalls {
  /**
   * Runs `body` and commits its writes, all of them or none; resolves with the result of `body`. After a `conflict` or a `deadlock`, `body`
   * runs again with a new snapshot, so that its other effects, such as sending a mail, may happen several times. An error that `body`
   * throws rolls the transaction back and reaches the caller unchanged.
   */
  transaction<Result>(
    body: (tx: TransactionBody<Data> & JoinCalls) => Promise<Result>,
    options?: TransactionOptions,
  ): Promise<Result>;
  /** Begins a transaction that the caller commits or rolls back. Nothing runs it again. */
  begin(options?: BeginOptions): Promise<Transaction<Data> & JoinCalls>;
  /** A view of the cluster as it is now, or was. A view blocks nobody, never conflicts, and need not be closed; `await using` ends it early. */
  snapshot(options?: SnapshotOptions): Promise<Snapshot<Data> & AsyncDisposable>;
  /** A named set of keys. This makes no call. @throws {TransactionError} with code `invalidArgument`. */
  readonly collection: CollectionFactory;
  /** The names of the collections that hold keys, in ascending order. */
  collections(options?: CollectionCallOptions): Promise<string[]>;
  /** The names of the collections that have or had an index, whether or not they hold keys. */
  indexedCollections(options?: CollectionCallOptions): Promise<string[]>;
  /** Rebuilds the indexes of earlier releases at once, which nodes do in the background. Resolves with whether no work is left. */
  finishRebuilds(signal?: AbortSignal): Promise<boolean>;
  /**
   * Forgets versions that are older than `lifetimeMs`, unless a live transaction may read them. Storage nodes do so by themselves. It also begins the rebuilds of indexes that are due.
   * The call waits up to an hour for each region; `signal` ends it earlier. With `spreadMs` the stores spread the work over that time, and may go on after the call.
   */
  collect(lifetimeMs: number, signal?: AbortSignal, spreadMs?: number): Promise<GarbageCollectionResult>;
  /** Waits for what goes on in the background, then ends the connections. */
  close(options?: CloseOptions): Promise<void>;
}

/**
 * A client whose keys and values come back as `encoding` says, as bytes unless given; they can be given as text or as bytes.
 *
 * @throws {TransactionConfigError} or {RawClientConfigError} with code `invalidConfig`.
 */
export function createTransactionClient<Encoding extends TransactionEncoding = 'bytes'>(
  options: TransactionClientOptions & { readonly encoding?: Encoding | undefined },
): TransactionClient<DataOf<Encoding>> & QueueCalls & ChangeCalls {
  return new RoutingTransactionClient(options, codecOf(options.encoding));
}

/** The sizes of the collections, queues and indexes that the user of a client may read. */
export async function collectionSizes(
  client: TransactionClient<unknown>,
  options: CollectionCallOptions = {},
): Promise<CollectionSize[]> {
  assert(client instanceof RoutingTransactionClient, 'a client comes from createTransactionClient');
  return client.sizes(options);
}

const checkCloseOptions = closeOptionCheck('close');

const ofProgram: RunPlan = { weight: transactionWeight, isOfProgram: true };

class RoutingTransactionClient<Data> implements TransactionClient<Data>, QueueCalls, ChangeCalls {
  readonly collection = ((name: string, options?: CollectionOptions & { readonly indexes?: unknown }) => {
    return new RoutedCollection(new CollectionShape(name, options), this.#entries, options?.indexes);
  }) as CollectionFactory;
  readonly queue = ((name: string, options?: QueueOptions) =>
    new StoredQueue(name, options, this.#queues)) as QueueFactory;
  readonly changes = ((ranges: unknown, options?: ChangesOptions) =>
    commitsOf(this.#entries, () => this.#schedulerClient.clusterId, ranges, options)) as ChangeCalls['changes'];
  readonly #entries: CollectionDependencies;
  readonly #queues: QueueDependencies;
  readonly #transactions: TransactionRunner<Data>;
  readonly #schedulerClient: SchedulerClient;
  readonly #singleClose: SingleClose;

  static {
    const nested = 'these steps with the `tx` of the enclosing transaction';
    refuseInClosures(RoutingTransactionClient.prototype, (client) => client.#transactions.home, {
      transaction: nested,
      begin: nested,
      migrate: undefined,
    });
  }

  constructor(options: TransactionClientOptions, codec: DataCodec<Data>) {
    const { runtime, schedulerClient } = options;
    const indexes = new IndexMaintainer(() => this.#transactions.deps);
    const transactions = new TransactionRunner(options, codec, indexes);
    const retryQueue = new RetryQueue(runtime.timers, maxHoldMs);
    const transactWithoutSnapshot: QueueDependencies['transact'] = (body, options, weight) =>
      transactions.run(body, options, { weight, beginsWithoutSnapshot: true });
    this.#transactions = transactions;
    this.#schedulerClient = schedulerClient;
    this.#singleClose = new SingleClose(runtime);
    this.#entries = {
      ...transactions.deps,
      home: transactions.home,
      retryQueue,
      updateLines: new UpdateLines(),
      feeds: new ChangeFeeds(transactions.deps, transactions.channels),
      transact: (body, options, weight) => transactions.run(body, options, { weight }),
      transactAside: (body, { options: { signal, sinceMs, timeoutMs } }, { attempts, beginsWithoutSnapshot = false }) =>
        transactions.run(body, { attempts, signal, timeoutMs }, { beginsWithoutSnapshot, sinceMs }),
      transactWithoutSnapshot,
      snapshotReader: (options, first, outerRead) => transactions.snapshot(options, { first, outerRead }),
      indexes,
    };
    this.#queues = {
      home: transactions.home,
      runtime,
      retryQueue,
      activity: new QueueActivity(),
      admission: transactions.deps.requests.admission,
      closeWaits: transactions.closeWaits,
      isOfDeadProcess: transactions.deps.isOfDeadProcess,
      timeoutMs: transactions.deps.config.timeoutMs,
      config: transactions.deps.config,
      collection: this.collection,
      leaderTimestamps: transactions.deps.leaderTimestamps,
      timestamps: transactions.deps.timestamps,
      transactWithoutSnapshot,
      // Inside a callback a whole call of a queue only reads, since its writes are refused there.
      transact: (body, options, weight) =>
        transactions.run(body, options, {
          weight,
          outerRead: weight === undefined ? undefined : beginOuterRead(transactions.home),
        }),
    };
  }

  get [queueDependencies](): QueueDependencies {
    return this.#queues;
  }

  async queues(options?: CollectionCallOptions): Promise<string[]> {
    const names = await listCollections(this.#entries, options, queueCollectionPrefix);
    return names.map((name) => name.slice(queueCollectionPrefix.length)).filter((name) => name !== '');
  }

  closeQueues(given?: CloseOptions): Promise<void> | undefined {
    const options = checkCloseOptions(given);
    const { activity, runtime } = this.#queues;
    return activity.close({ closing: Closing.of(runtime, options), waits: this.#transactions.closeWaits });
  }

  collections(options?: CollectionCallOptions): Promise<string[]> {
    return listCollections(this.#entries, options);
  }

  sizes(options: CollectionCallOptions): Promise<CollectionSize[]> {
    return estimateSizes(this.#entries, options);
  }

  migrate(steps: MigrationSteps, options?: MigrateOptions): Promise<MigrationResult> {
    return migrate(this.#entries, steps, options);
  }

  indexedCollections(options?: CollectionCallOptions): Promise<string[]> {
    return listIndexedCollections(this.#entries, options);
  }

  transaction<Result>(
    body: (tx: TransactionBody<Data> & JoinCalls) => Promise<Result>,
    options?: TransactionOptions,
  ): Promise<Result> {
    return this.#transactions.run(body, options ?? {}, ofProgram);
  }

  begin(options?: BeginOptions): Promise<Transaction<Data> & JoinCalls> {
    return this.#transactions.begin(options ?? {});
  }

  snapshot(options?: SnapshotOptions): Promise<Snapshot<Data> & AsyncDisposable> {
    return this.#transactions.admittedSnapshot(options ?? {});
  }

  async finishRebuilds(signal?: AbortSignal): Promise<boolean> {
    return (await rebuildIndexes(this.#entries, { finishes: true, signal })) === 'done';
  }

  async collect(lifetimeMs: number, signal?: AbortSignal, spreadMs?: number): Promise<GarbageCollectionResult> {
    const { deps } = this.#transactions;
    const onFailure = (collection: string, error: unknown): void =>
      deps.runtime.logger.warn('the rows of a dropped index could not be removed; trying again later', {
        collection,
        error,
      });
    const removeRows = (safePoint: bigint) => removeRetiredRows(this.#entries, safePoint, signal, onFailure);
    try {
      const result = await collectVersions(deps, this.#schedulerClient, lifetimeMs, signal, spreadMs, removeRows);
      await rebuildIndexes(this.#entries, { signal });
      return result;
    } catch (error) {
      throw toTransactionError(error);
    }
  }

  async close(given?: CloseOptions): Promise<void> {
    const options = checkCloseOptions(given);
    await this.#singleClose.run(options, async (closing) => {
      const queues = this.closeQueues(closing);
      if (queues !== undefined)
        await queues.then(() => this.#queues.activity.cutOff(closing, this.#transactions.closeWaits));
      this.#entries.feeds.close();
      await this.#transactions.close(closing);
    });
  }
}
