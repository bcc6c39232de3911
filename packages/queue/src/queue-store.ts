import {
  type Collection,
  type CollectionCallOptions,
  type CollectionDependencies,
  type CollectionFactory,
  type CollectionOptions,
  CollectionShape,
  checkOptions,
  type DatabaseTransaction,
  invalid,
  shown,
} from '@flotilla/collection';
import { type CloseOptions, CloseWaits, Closing, type Runtime, utf8TextOf } from '@flotilla/runtime';
import {
  type Admission,
  type RetryPermit,
  type TimestampSource,
  TransactionError,
  weightOf,
} from '@flotilla/txn-client';
import { queueCollectionPrefix, storedValue } from '@flotilla/txn-format';
import type { JobOffer } from './job-offer.ts';
import { workerNameOf } from './lease-records.ts';
import type { QueueActivity } from './queue-activity.ts';
import { QueueClock } from './queue-clock.ts';
import { foldCounts } from './queue-counts.ts';
import { type QueueCollections, QueueEdit } from './queue-edit.ts';
import { limits } from './queue-limits.ts';
import { prefixOf } from './queue-records.ts';

/** How the values of a queue's jobs are given and returned. The choice is the program's, and is not stored. */
export type QueueOptions = Omit<CollectionOptions, 'keys'>;

type EditOptions = CollectionCallOptions & { readonly attempts?: number };

/** A step reads or writes about this many records for a job. */
const keysPerJob = 3;

/** Bytes that are no text are read as an empty one, which is no record either. An error would end the scan that has met them. */
const recordCodec = { encode: (text: string) => text, decode: (content: Buffer) => utf8TextOf(content) ?? '' };

/** What the queues of one client share. */
export interface QueueDependencies
  extends Pick<
    CollectionDependencies,
    'config' | 'home' | 'runtime' | 'retryQueue' | 'leaderTimestamps' | 'isOfDeadProcess'
  > {
  readonly activity: QueueActivity;
  /** Bounds the waits of added jobs as it does those of the client's other calls. */
  readonly admission?: Pick<Admission, 'createWaitQueue'> | undefined;
  readonly closeWaits?: CloseWaits | undefined;
  /** Tells the lead of timestamps over the clock. Without it, they are taken to have none. */
  readonly timestamps?: Pick<TimestampSource, 'leadAt'> | undefined;
  /** The time of a call that has none of its own. */
  readonly timeoutMs: number;
  readonly collection: CollectionFactory;
  readonly transact: <Result>(
    body: (tx: DatabaseTransaction<unknown>) => Promise<Result>,
    options: EditOptions,
    weight?: number,
  ) => Promise<Result>;
  readonly transactWithoutSnapshot: QueueDependencies['transact'];
}

/** One client's way to the records of one queue. */
export class QueueStore<Value> implements QueueCollections {
  readonly name: string;
  readonly runtime: Omit<Runtime, 'clock'>;
  readonly clock: QueueClock;
  readonly closeWaits: CloseWaits;
  readonly records: Collection<string>;
  readonly values: Collection<Uint8Array>;
  /** Encodes and decodes the values of jobs. */
  readonly shape: CollectionShape<Value, string>;
  readonly #deps: QueueDependencies;
  #isFolding = false;

  /** @throws {TransactionError} with code `invalidArgument`. */
  constructor(name: string, options: QueueOptions | undefined, deps: QueueDependencies) {
    if (typeof name !== 'string' || name === '' || [...name.slice(0, 1_000)].length > limits.maxNameLength) {
      throw invalid(`name: a queue's name has 1 to ${limits.maxNameLength} characters, got ${shown(name)}`);
    }
    checkOptions('queue', options, { values: true, schema: true });
    const collectionName = queueCollectionPrefix + name;
    this.name = name;
    this.runtime = deps.runtime;
    this.clock = new QueueClock(deps.runtime);
    this.closeWaits = deps.closeWaits ?? new CloseWaits(deps.runtime);
    this.shape = new CollectionShape(collectionName, options);
    this.records = deps.collection(collectionName, { values: recordCodec });
    this.values = deps.collection(collectionName, { values: 'bytes' });
    this.#deps = deps;
  }

  /** As `edit`, for a call of the program, which waits for admission. The rounds of a worker do not, or a burst would cost it its lease. */
  call<Result>(
    steps: (edit: QueueEdit) => Result | Promise<Result>,
    options: EditOptions = {},
    jobs = 1,
  ): Promise<Result> {
    return this.#deps.transact(async (tx) => steps(new QueueEdit(this, tx)), options, weightOf(keysPerJob * jobs));
  }

  /** Runs steps in a transaction of their own. */
  edit<Result>(steps: (edit: QueueEdit) => Result | Promise<Result>, options: EditOptions = {}): Promise<Result> {
    return this.#deps.transact(async (tx) => steps(new QueueEdit(this, tx)), options);
  }

  /** Reads a record, and resolves with whether the cluster has answered. */
  async answers(signal: AbortSignal): Promise<boolean> {
    try {
      await this.edit((edit) => edit.records.get(prefixOf.lease), { attempts: 1, signal, timeoutMs: limits.probeMs });
      return true;
    } catch (error) {
      // A user who has lost a permission is refused by a cluster that is well.
      return error instanceof TransactionError && error.code === 'rejected';
    }
  }

  /** The limits of a worker's close, which waits for its handlers without a limit unless given one. */
  closingOf(options: CloseOptions | undefined): Closing {
    return Closing.of(this.#deps.runtime, options, Number.POSITIVE_INFINITY);
  }

  /** Whether the stores check preconditions, as `editForOffer` needs. */
  get takesOffers(): boolean {
    return this.#deps.leaderTimestamps.areOffered;
  }

  /** Runs steps once, which have to write the offer's record and the key of a lease that does not exist. They may read only these two. */
  editForOffer<Result>(
    offer: JobOffer,
    leaseKey: (edit: QueueEdit) => string,
    steps: (edit: QueueEdit) => Promise<Result>,
  ): Promise<Result> {
    const run = (tx: DatabaseTransaction<unknown>): Promise<Result> => {
      const edit = new QueueEdit(this, tx, offer.commit);
      const key = this.shape.storedKey(prefixOf.due + offer.record.place);
      tx.addPrecondition(key, { key, value: storedValue(offer.text, undefined), commitTs: offer.commit });
      tx.addPrecondition(this.shape.storedKey(leaseKey(edit)), undefined);
      return steps(edit);
    };
    return this.#deps.transactWithoutSnapshot(run, { attempts: 1 });
  }

  /** @throws {TransactionError} with code `invalidArgument` for a value that is missing, or of another kind. */
  decode(id: string, content: Uint8Array | undefined): Value {
    const key = this.shape.storedKey(prefixOf.job + id);
    if (content === undefined) throw invalid(`${this.shape.describe(key)}: the job's value was deleted`);
    return this.shape.decodeContent(key, content);
  }

  /** A value that cannot be read is `undefined`, so that it does not hide the others of a list. */
  decodeIfReadable(id: string, content: Uint8Array | undefined): Value | undefined {
    try {
      return this.decode(id, content);
    } catch {
      return undefined;
    }
  }

  /** Lets the workers of one client take their jobs in turns, so that they do not conflict. */
  async acquire(): Promise<RetryPermit> {
    const permit = this.#deps.retryQueue.permit();
    await permit.acquire([this.shape.storedKey(prefixOf.due)]);
    return permit;
  }

  leadAt(timestamp: bigint): number {
    return this.#deps.timestamps?.leadAt(timestamp) ?? 0;
  }

  isOfDeadWorker(leaseKey: string): boolean {
    const { isOfDeadProcess } = this.#deps;
    const name = isOfDeadProcess && workerNameOf(leaseKey);
    return name !== undefined && isOfDeadProcess?.(name) === true;
  }

  onCounted(): void {
    if (this.#isFolding || this.runtime.random.integer(0, limits.transactionsPerFold) > 0) return;
    this.#isFolding = true;
    this.#deps.activity.follow(this.#fold());
  }

  async #fold(): Promise<void> {
    try {
      while (await this.edit(foldCounts, { attempts: 1 }));
    } catch (error) {
      // After a conflict another client has done the work.
      this.runtime.logger.debug('the counts of a queue are left for a later fold', { error });
    }
    this.#isFolding = false;
  }
}
