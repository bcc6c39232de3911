import { types } from 'node:util';
import {
  callOptions,
  checkOptions,
  type DatabaseTransaction,
  type Home,
  invalid,
  isBehindFence,
  joinTransaction,
  type CollectionCallOptions as Options,
  outsideClosures,
  refuseInClosures,
  shown,
} from '@flotilla/collection';
import {
  type CallPlans,
  observeAs,
  observeMethods,
  subjectOf,
  TransactionError,
  WaitQueue,
} from '@flotilla/txn-client';
import { AddBatcher } from './add-batcher.ts';
import { type CheckedJob, checkedId, checkedJob, jobOptions } from './checked-job.ts';
import { checkedTimes } from './cron-times.ts';
import { JobAdditions, tooManyJobs } from './job-additions.ts';
import { JobBytes } from './job-bytes.ts';
import { JobReader } from './job-reader.ts';
import { removeJobs } from './job-removal.ts';
import { awaitDrained, awaitEnd } from './job-waits.ts';
import { LeasingWorker } from './leasing-worker.ts';
import { joinedCalls, listCalls, queueCalls } from './observed-calls.ts';
import type { QueueActivity } from './queue-activity.ts';
import type {
  DrainOptions,
  FailedJob,
  FailedRange,
  JobInfo,
  JobList,
  JobOptions,
  JobPrefix,
  JobRange,
  ListedJob,
  NewJob,
  Queue,
  QueueCounts,
  QueueSurvey,
  QueueWorker,
  RunningJob,
  Schedule,
  ScheduleTimes,
  TransactionQueue,
  WorkOptions,
} from './queue-calls.ts';
import { clearByPrefix } from './queue-clear.ts';
import { countJobs, surveyJobs } from './queue-counts.ts';
import { QueueEdit } from './queue-edit.ts';
import { limits } from './queue-limits.ts';
import { type QueueDependencies, type QueueOptions, QueueStore } from './queue-store.ts';
import { deleteSchedule, readSchedules, writeSchedule } from './schedule-records.ts';
import { workSettingsOf } from './work-settings.ts';

const known = {
  add: { ...callOptions, ...jobOptions },
  newJob: { ...jobOptions, value: true },
};

/** Each transaction's additions, by the name of the queue: all of its steps in a queue share a record of counts. */
const joined = new WeakMap<object, Map<string, JobAdditions>>();

/** A queue whose calls are transactions over its collection. */
export class StoredQueue<Value> implements Queue<Value> {
  readonly name: string;
  readonly #store: QueueStore<Value>;
  readonly #reader: JobReader<Value>;
  readonly #activity: QueueActivity;
  readonly #batcher: AddBatcher;
  readonly #home: Home;
  readonly #config: QueueDependencies['config'];

  static {
    refuseInClosures(StoredQueue.prototype, (queue) => queue.#home, {
      add: 'tx.in(queue).add(…)',
      addMany: 'tx.in(queue).add(…) for each job',
      remove: 'tx.in(queue).remove(…)',
      retry: undefined,
      clear: undefined,
      schedule: undefined,
      unschedule: undefined,
    });
    observeMethods(StoredQueue.prototype, queueCalls satisfies CallPlans<StoredQueue<unknown>, 'list' | 'work'>);
  }

  /** @throws {TransactionError} with code `invalidArgument`. */
  constructor(name: string, options: QueueOptions | undefined, deps: QueueDependencies) {
    this.#store = new QueueStore(name, options, deps);
    this.#reader = new JobReader(this.#store);
    this.#activity = deps.activity;
    this.#home = deps.home;
    this.#config = deps.config;
    this.#batcher = new AddBatcher({
      addAll: (jobs) => this.#addAll(jobs),
      clock: deps.runtime.clock,
      timeoutMs: deps.timeoutMs,
      waits: deps.admission?.createWaitQueue() ?? new WaitQueue(deps),
    });
    this.name = name;
  }

  async add(value: Value, given?: JobOptions & Options): Promise<string> {
    const options = checkOptions('add', given, known.add);
    const job = checkedJob(this.#store.shape, value, options);
    const { signal, timeoutMs } = options ?? {};
    // A value that its schema refuses, and a job that may be rejected, must not fail the jobs that would share their transaction.
    const content = types.isPromise(job.content) ? await job.content : job.content;
    // A fence holds for a whole transaction too.
    if (signal === undefined && timeoutMs === undefined && job.ifExists !== 'reject' && !isBehindFence())
      return this.#batcher.add(job, content.length);
    return (await this.#addAll([job], { signal, timeoutMs }))[0] as string;
  }

  async addMany(jobs: readonly NewJob<Value>[], given?: Options): Promise<string[]> {
    const options = checkOptions('addMany', given, callOptions);
    if (!Array.isArray(jobs)) throw invalid(`addMany: expected an array of jobs, got ${typeof jobs}`);
    if (jobs.length > limits.maxTransactionJobs) throw tooManyJobs();
    const bytes = new JobBytes(this.#config);
    const checked: CheckedJob[] = [];
    const refuse = (error: unknown, at: number): never => {
      if (error instanceof TransactionError) error.message = `jobs[${at}]: ${error.message}`;
      throw error;
    };
    for (const [at, job] of jobs.entries()) {
      try {
        if (typeof job !== 'object' || job === null || !('value' in job)) {
          throw invalid('expected { value, delayMs, id }, and got a job without value');
        }
        checkOptions('job', job, known.newJob);
        checked.push(bytes.count(checkedJob(this.#store.shape, job.value, job)));
      } catch (error) {
        refuse(error, at);
      }
    }
    await Promise.all(
      checked.map(({ content }, at) => types.isPromise(content) && content.catch((error) => refuse(error, at))),
    );
    return this.#addAll(checked, options);
  }

  work(handler: (job: RunningJob<Value>) => unknown, options?: WorkOptions<Value>): QueueWorker {
    if (typeof handler !== 'function') throw invalid(`work: expected a function, got ${shown(handler)}`);
    const settings = workSettingsOf(options, this.#store.runtime.random);
    const start = () => new LeasingWorker(this.#store, handler, settings, subjectOf(this));
    // Handlers are no part of a closure that has started their worker.
    return this.#activity.start(() => outsideClosures(start));
  }

  async counts(given?: Options): Promise<QueueCounts> {
    const options = checkOptions('counts', given, callOptions);
    return this.#store.call(countJobs, options);
  }

  async survey(given?: Options): Promise<QueueSurvey> {
    const options = checkOptions('survey', given, callOptions);
    return this.#store.call(surveyJobs, options);
  }

  get(id: string, options?: Options): Promise<JobInfo<Value> | undefined> {
    return this.#reader.get(id, options);
  }

  /** This and `drained` wait for what they read to change, with which a transaction around them would conflict in every attempt. */
  ended(id: string, options?: Options): Promise<JobInfo<Value> | undefined> {
    return outsideClosures(() => awaitEnd(this.#reader, this.#store, id, options));
  }

  drained(options?: DrainOptions): Promise<void> {
    return outsideClosures(() => awaitDrained(this.#store, options));
  }

  list(range?: JobRange, options?: unknown): JobList<Value> {
    let page: Promise<ListedJob<Value>[]> | undefined;
    return {
      // biome-ignore lint/suspicious/noThenProperty: a list is meant to be awaited.
      then: (onJobs, onError) => {
        page ??= observeAs(this, 'list', listCalls.page, [], () => this.#reader.page(range, options));
        return page.then(onJobs, onError);
      },
      [Symbol.asyncIterator]: () =>
        observeAs(this, 'list', listCalls.items, [], () => this.#reader.pages(range, options)),
    };
  }

  failed(range?: FailedRange, options?: unknown): Promise<FailedJob<Value>[]> {
    return this.#reader.failed(range, options);
  }

  async retry(id: string, given?: Options): Promise<boolean> {
    const options = checkOptions('retry', given, callOptions);
    checkedId(id);
    return this.#store.call((edit) => edit.retry(id), options);
  }

  async remove(id: string, given?: Options): Promise<boolean> {
    const options = checkOptions('remove', given, callOptions);
    checkedId(id);
    return this.#store.call(async (edit) => (await removeJobs(edit, [id])) > 0, options);
  }

  clear(range: JobPrefix, options?: Options): Promise<number> {
    return clearByPrefix(this.#store, range, options);
  }

  async schedule(name: string, times: ScheduleTimes, value: Value, given?: Options): Promise<void> {
    const options = checkOptions('schedule', given, callOptions);
    checkedId(name, 'name');
    const checked = checkedTimes(times);
    const content = await checkedJob(this.#store.shape, value).content;
    await this.#store.call((edit) => writeSchedule(edit, name, checked, content), options);
  }

  async schedules(given?: Options): Promise<Schedule<Value>[]> {
    const options = checkOptions('schedules', given, callOptions);
    const stored = await this.#store.call(readSchedules, options);
    return stored.map(({ content, ...schedule }) => {
      return { ...schedule, value: this.#store.decodeIfReadable(schedule.name, content) };
    });
  }

  async unschedule(name: string, given?: Options): Promise<boolean> {
    const options = checkOptions('unschedule', given, callOptions);
    checkedId(name, 'name');
    return this.#store.call((edit) => deleteSchedule(edit, name), options);
  }

  [joinTransaction](tx: DatabaseTransaction<unknown>): TransactionQueue<Value> {
    // This refuses a queue of another database, which may have the same name as one of the transaction's.
    tx.in(this.#store.records);
    const byName = joined.get(tx) ?? new Map<string, JobAdditions>();
    const additions =
      byName.get(this.name) ?? new JobAdditions(new QueueEdit(this.#store, tx), new JobBytes(this.#config));
    joined.set(tx, byName.set(this.name, additions));
    return {
      add: (value, given) =>
        observeAs(this, 'add', joinedCalls.add, [value], () => {
          const options = checkOptions('add', given, jobOptions);
          return additions.add(checkedJob(this.#store.shape, value, options));
        }),
      remove: (id) => observeAs(this, 'remove', joinedCalls.remove, [id], () => additions.remove(checkedId(id))),
    };
  }

  #addAll(jobs: readonly CheckedJob[], options?: Options): Promise<string[]> {
    return this.#store.call(
      (edit) => {
        const additions = new JobAdditions(edit);
        return jobs.map((job) => additions.add(job));
      },
      options,
      jobs.length,
    );
  }
}
