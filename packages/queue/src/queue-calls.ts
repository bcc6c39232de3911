import type { CollectionCallOptions, InputOf, OutputOf, ValueSchema, Values } from '@flotilla/collection';

/** When a job is due, and what it is called. */
export interface JobOptions {
  /** The job runs no earlier than this long after it was added, by the database's time. */
  readonly delayMs?: number | undefined;
  /** Nothing is added while the queue has a job with this id, or remembers one that is done. An id is made up unless given. */
  readonly id?: string | undefined;
  /** How long a given `id` is remembered once its job is done: a day unless given. With 0 the id is free again at once. */
  readonly keepIdMs?: number | undefined;
}

/** One of the jobs of `addMany`. */
export interface NewJob<Value> extends JobOptions {
  readonly value: Value;
}

/** A job as its handler gets it. */
export interface Job<Value> {
  readonly id: string;
  readonly value: Value;
  /** 1 the first time. An attempt that was lost with its worker counts. */
  readonly attempt: number;
  /** Aborts when another worker may get the job: the lease could not be renewed, or `close` has stopped waiting. */
  readonly signal: AbortSignal;
}

/** A job that has used up its attempts. */
export interface FailedJob<Value> {
  readonly id: string;
  /** `undefined` if the stored value is of another kind than this queue's `values`. */
  readonly value: Value;
  readonly attempts: number;
  /** The message of the last attempt's error. */
  readonly error: string;
  readonly failedAt: Date;
}

/** The jobs of a queue at one moment. */
export interface QueueCounts {
  /** Jobs that are due, and that no worker holds. */
  readonly waiting: number;
  /** Jobs that are due later, among them those that wait for a retry. */
  readonly delayed: number;
  /** Jobs under a worker's lease. */
  readonly active: number;
  readonly failed: number;
}

/** How a worker runs jobs. */
export interface WorkOptions<Value = unknown> {
  /** The most jobs that run at once; 1 unless given. */
  readonly concurrency?: number | undefined;
  /** How often a job is tried before it counts as failed; 3 unless given. */
  readonly attempts?: number | undefined;
  /**
   * The pause before a job's second attempt, 1,000 ms unless given. It doubles with each further attempt, up to an hour, and is lengthened
   * by up to a quarter by chance. A function gives the exact pause after the attempt that has failed.
   */
  readonly backoffMs?: number | ((attempt: number, error: unknown) => number) | undefined;
  /** The jobs of a worker return once it has been silent for this long; 10,000 ms unless given. */
  readonly leaseMs?: number | undefined;
  /**
   * Hears what a handler throws, with its job, and the worker's own errors, after which the worker goes on.
   * Unless this is given, the worker's own errors are warnings of the process.
   */
  readonly onError?: ((error: unknown, job?: Job<Value>) => void) | undefined;
}

/** Runs the jobs of a queue, and keeps the process alive, until it or its database is closed. */
export interface QueueWorker extends AsyncDisposable {
  /**
   * Takes no more jobs, and waits for those that run. Once `timeoutMs` is over or `signal` aborts, the signals of those jobs abort, and the
   * jobs return to the queue without losing an attempt. A handler of this worker may await the call: it then resolves at once, and
   * the worker ends after its running jobs.
   */
  close(options?: CollectionCallOptions): Promise<void>;
}

/** Which failed jobs are listed. */
export interface FailedRange extends CollectionCallOptions {
  /** Begins behind this id. */
  readonly after?: string | undefined;
  /** The most jobs; 1,000 unless given. */
  readonly limit?: number | undefined;
}

/** Jobs that workers run at least once, in the order in which they are due. Calls reject with a `TransactionError`. */
export interface Queue<Value = unknown, Input = Value> {
  readonly name: string;
  /** Resolves with the job's id once the job is stored. */
  add(value: Input, options?: JobOptions & CollectionCallOptions): Promise<string>;
  /** Adds all jobs or none, and resolves with their ids. */
  addMany(jobs: readonly NewJob<Input>[], options?: CollectionCallOptions): Promise<string[]>;
  /** Starts a worker. A job is done when `handler` resolves. @throws {TransactionError} with code `invalidArgument` or `closed`. */
  work(handler: (job: Job<Value>) => unknown, options?: WorkOptions<Value>): QueueWorker;
  counts(options?: CollectionCallOptions): Promise<QueueCounts>;
  /** The jobs that have used up their attempts, in the order of their ids. */
  failed(range?: FailedRange): Promise<FailedJob<Value>[]>;
  /** Returns a failed job to the queue, with all its attempts. Resolves with whether there was such a job. */
  retry(id: string, options?: CollectionCallOptions): Promise<boolean>;
  /** Removes a waiting, delayed or failed job, and resolves with whether there was one. An active job stays. */
  remove(id: string, options?: CollectionCallOptions): Promise<boolean>;
}

/** A queue in one transaction. */
export interface TransactionQueue<Input> {
  /** Adds a job when the transaction commits, and returns the job's id. `delayMs` counts from the transaction's start. */
  add(value: Input, options?: JobOptions): string;
}

/** Makes a queue, with the types that its options say. */
export interface QueueFactory {
  <Value = unknown>(name: string, options?: { readonly values?: Values<Value> }): Queue<Value>;
  (name: string, options: { readonly values: 'text' }): Queue<string>;
  (name: string, options: { readonly values: 'bytes' }): Queue<Uint8Array>;
  <Schema extends ValueSchema>(
    name: string,
    options: { readonly values?: Values<OutputOf<Schema>>; readonly schema: Schema },
  ): Queue<OutputOf<Schema>, InputOf<Schema>>;
  <Schema extends ValueSchema>(
    name: string,
    options: { readonly values: Schema },
  ): Queue<OutputOf<Schema>, InputOf<Schema>>;
  <Value>(name: string, options: { readonly values: ValueSchema<Value> }): Queue<Value>;
}

/** What a client does with queues. */
export interface QueueCalls {
  /** A named queue of jobs. This makes no call. @throws {TransactionError} with code `invalidArgument`. */
  readonly queue: QueueFactory;
  /** The names of the queues that have ever had a job, in ascending order. */
  queues(options?: CollectionCallOptions): Promise<string[]>;
  /** Ends the work of queues while the client still takes calls, as `close` does first; `undefined` if nothing is under way. */
  closeQueues(): Promise<void> | undefined;
}
