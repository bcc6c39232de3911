import type { CollectionCallOptions, InputOf, OutputOf, ValueSchema, Values } from '@flotilla/collection';
import type { CloseOptions, Milliseconds, TemporalInstant } from '@flotilla/runtime';

/** When a job is due, and what it is called. */
export interface JobOptions {
  /** The job runs no earlier than this long after it was added, by the database's clock. */
  readonly delayMs?: Milliseconds | undefined;
  /** The job runs no earlier than this, by the database's clock. A number is Unix time in milliseconds. It excludes `delayMs`. */
  readonly at?: Date | TemporalInstant | number | undefined;
  /** The job's name, which is made up unless given. */
  readonly id?: string | undefined;
  /**
   * What happens if the queue has a job with this `id`, or remembers one that is done. `'ignore'`, the default, adds nothing. `'reject'`
   * fails the call with the code `duplicate`. `'replace'` puts the new job in the place of the old one, and lets an active one end first.
   */
  readonly ifExists?: 'ignore' | 'replace' | 'reject' | undefined;
  /** How long a given `id` is remembered once its job is done: a day unless given. With 0 the id is free again at once. */
  readonly keepIdMs?: Milliseconds | undefined;
}

/** One of the jobs of `addMany`. */
export interface NewJob<Value> extends JobOptions {
  readonly value: Value;
}

/** A job as its handler gets it. */
export interface Job<Value> {
  readonly id: string;
  readonly value: Value;
  /** 1 the first time. An attempt that was lost with its worker counts, unless the job was only prefetched. */
  readonly attempt: number;
  /** Aborts when another worker may get the job: the lease was not renewed in time, `timeoutMs` is over, or `close` has stopped waiting. */
  readonly signal: AbortSignal;
}

/** A job with all that its handler can do. */
export interface RunningJob<Value> extends Job<Value> {
  /** The occurrence for which a schedule has added the job, in every attempt. A job for several missed occurrences has the first. */
  readonly scheduledAt?: Date | undefined;
  /** Once the handler has resolved, the job is due again after `delayMs`, and has not used an attempt. */
  postpone(delayMs: Milliseconds): void;
}

/** What is kept of an error. Long texts are cut. */
export interface JobError {
  readonly name: string;
  readonly message: string;
  readonly code?: string | number | undefined;
  readonly stack?: string | undefined;
  readonly cause?: JobError | undefined;
}

/** A job that has used up its attempts. */
export interface FailedJob<Value> {
  readonly id: string;
  /** `undefined` if the stored value is of another kind than this queue's `values`. */
  readonly value: Value;
  readonly attempts: number;
  /** The message of the last attempt's error. */
  readonly error: string;
  readonly lastError: JobError;
  readonly failedAt: Date;
}

/** The states of the jobs that a queue holds. */
export type JobStateName = keyof QueueCounts;

/** A job at one moment. */
export interface JobInfo<Value> {
  readonly id: string;
  /** A job is `done` for as long as its id is remembered. */
  readonly state: JobStateName | 'done';
  /** `undefined` for a job that is done, and if the stored value is of another kind than this queue's `values`. */
  readonly value: Value | undefined;
  /** The attempts that have ended. */
  readonly attempts: number;
  /** When the job came into its state. */
  readonly since: Date;
  /** When a delayed job is due. */
  readonly dueAt: Date | undefined;
  /** The occurrence for which a schedule has added the job. */
  readonly scheduledAt?: Date | undefined;
  /** The error of the last attempt that failed. It is not kept for a job that is done. */
  readonly lastError: JobError | undefined;
}

/** A job of a list. */
export interface ListedJob<Value> extends JobInfo<Value> {
  /** As `after`, this continues the list behind the job. */
  readonly cursor: string;
}

/** Which jobs are listed. */
export interface JobRange extends CollectionCallOptions {
  /** Unless this is given, the list has the waiting, delayed, active and failed jobs, in that order. */
  readonly state?: JobStateName | undefined;
  /** Begins behind the job with this `cursor`. */
  readonly after?: string | undefined;
  /** The most jobs. Unless this is given, `await` gives 1,000 and `for await` gives all. */
  readonly limit?: number | undefined;
}

/** `await` gives an array of one moment. `for await` reads page by page, each of its own moment. Nothing is read before either. */
export interface JobList<Value> extends PromiseLike<ListedJob<Value>[]>, AsyncIterable<ListedJob<Value>> {}

/** When a schedule adds its jobs. */
export interface ScheduleTimes {
  /** A cron pattern of five fields, or of six with the seconds first. */
  readonly cron: string;
  /** A name such as `Europe/Berlin`. Without it a schedule keeps its stored zone, and a new one has `UTC`. */
  readonly timeZone?: string | undefined;
}

/** A stored schedule. */
export interface Schedule<Value> {
  readonly name: string;
  readonly cron: string;
  readonly timeZone: string;
  /** `undefined` if the stored value is of another kind than this queue's `values`. */
  readonly value: Value | undefined;
  /** The next occurrence. It lies in the past while no worker runs, and is `undefined` if the pattern has no more. */
  readonly nextAt: Date | undefined;
  /** When the schedule last added a job. */
  readonly lastAt: Date | undefined;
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

/** The counts of a queue, and how far its workers are behind. */
export interface QueueSurvey extends QueueCounts {
  /** For how long the oldest waiting job has been due; 0 if no job waits. */
  readonly oldestWaitingMs: number;
}

/** At most `jobs` jobs begin within any `perMs` milliseconds. */
export interface Rate {
  readonly jobs: number;
  readonly perMs: Milliseconds;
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
  readonly backoffMs?: Milliseconds | ((attempt: number, error: unknown) => Milliseconds) | undefined;
  /** The jobs of a worker return once it has been silent for this long; 10,000 ms unless given. Slow transactions lengthen the lease. */
  readonly leaseMs?: Milliseconds | undefined;
  /** An attempt that takes longer has failed: its signal aborts, and its slot is free. There is no limit unless given. */
  readonly timeoutMs?: Milliseconds | undefined;
  /** Holds for all workers of the queue together, so give each of them the same rate. */
  readonly rate?: Rate | undefined;
  /**
   * Hears what a handler throws, with its job, and the worker's own errors, after which the worker goes on.
   * Unless this is given, the worker's own errors and the jobs that fail for good are warnings of the process.
   */
  readonly onError?: ((error: unknown, job?: Job<Value>) => void) | undefined;
}

/** Runs the jobs of a queue, and keeps the process alive, until it or its database is closed. */
export interface QueueWorker extends AsyncDisposable {
  /**
   * Takes no more jobs, and waits for those that run. Once `timeoutMs` is over or `signal` aborts, the signals of those jobs abort, and the
   * jobs return to the queue without losing an attempt. Without `timeoutMs` the same happens once the cluster has been silent for four
   * seconds. A warning names what was given up. A call by a handler of this worker does not wait for that handler: if the
   * handler goes on or awaits the call, the call resolves at once, and the worker ends after its running jobs.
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

/** Which jobs `clear` removes. `timeoutMs` is the time of each piece. */
export interface JobPrefix extends CollectionCallOptions {
  /** The beginning of the ids that the jobs were added with, such as `'acme/'`. It must not be empty. */
  readonly prefix: string;
}

/** Jobs that workers run at least once, in the order in which they are due. Calls reject with a `TransactionError`. */
export interface Queue<Value = unknown, Input = Value> {
  readonly name: string;
  /** Resolves with the job's id once the job is stored. */
  add(value: Input, options?: JobOptions & CollectionCallOptions): Promise<string>;
  /** Adds all jobs or none, and resolves with their ids. */
  addMany(jobs: readonly NewJob<Input>[], options?: CollectionCallOptions): Promise<string[]>;
  /** Starts a worker. A job is done when `handler` resolves. @throws {TransactionError} with code `invalidArgument` or `closed`. */
  work(handler: (job: RunningJob<Value>) => unknown, options?: WorkOptions<Value>): QueueWorker;
  counts(options?: CollectionCallOptions): Promise<QueueCounts>;
  /** The jobs that have used up their attempts, in the order of their ids. */
  failed(range?: FailedRange): Promise<FailedJob<Value>[]>;
  /** Returns a failed job to the queue, with all its attempts. Resolves with whether there was such a job. */
  retry(id: string, options?: CollectionCallOptions): Promise<boolean>;
  /** Removes a waiting, delayed or failed job, and resolves with whether there was one. An active job stays, but loses its replacement. */
  remove(id: string, options?: CollectionCallOptions): Promise<boolean>;
  /**
   * Removes the jobs whose ids have a prefix, piece by piece, and resolves with their number. An active job ends its attempt, and is not tried
   * again. The ids of jobs that are done are forgotten, and not counted. After a failure another call removes the rest.
   */
  clear(range: JobPrefix, options?: CollectionCallOptions): Promise<number>;
  /** The counts, with the age of the oldest waiting job. */
  survey(options?: CollectionCallOptions): Promise<QueueSurvey>;
  /** The job with this id; `undefined` if the queue neither has nor remembers it. */
  get(id: string, options?: CollectionCallOptions): Promise<JobInfo<Value> | undefined>;
  /** Waits until a job is done or has failed for good, and resolves with what `get` gives then. Without `timeoutMs` it waits for as long as that takes. */
  ended(id: string, options?: CollectionCallOptions): Promise<JobInfo<Value> | undefined>;
  /** Waits until the queue has no waiting, delayed or active job. */
  drained(options?: DrainOptions): Promise<void>;
  /** Failed jobs come in the order of their ids, and the others in the order in which they are due. */
  list(range?: JobRange): JobList<Value>;
  /** Stores a schedule, or changes the one of this name. The queue's workers add a job with `value` for each occurrence. */
  schedule(name: string, times: ScheduleTimes, value: Input, options?: CollectionCallOptions): Promise<void>;
  /** The schedules, in the order of their names. */
  schedules(options?: CollectionCallOptions): Promise<Schedule<Value>[]>;
  /** Deletes a schedule, and resolves with whether there was one. The jobs that it has added stay. */
  unschedule(name: string, options?: CollectionCallOptions): Promise<boolean>;
}

/** What `drained` waits for. Without `timeoutMs` it waits for as long as that takes. */
export interface DrainOptions extends CollectionCallOptions {
  /** Does not wait for the jobs that are not due yet, among which are those that pause before another attempt. */
  readonly ignoreDelayed?: boolean | undefined;
}

/** A queue in one transaction. */
export interface TransactionQueue<Input> {
  /** Adds a job when the transaction commits, and returns the job's id. `delayMs` counts from the transaction's start. */
  add(value: Input, options?: JobOptions): string;
  /** Removes a job as the queue's `remove` does, when the transaction commits. That includes a job that the transaction has added before. */
  remove(id: string): void;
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
  closeQueues(options?: CloseOptions): Promise<void> | undefined;
}
