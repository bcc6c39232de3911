import {
  callOptions,
  checkOptions,
  invalid,
  joinTransaction,
  type CollectionCallOptions as Options,
  shown,
  type WholeTransaction,
} from '@flotilla/collection';
import { TransactionError } from '@flotilla/txn-client';
import { AddBatcher } from './add-batcher.ts';
import { type CheckedJob, checkedId, checkedJob, jobOptions } from './checked-job.ts';
import { LeasingWorker } from './leasing-worker.ts';
import type { QueueActivity } from './queue-activity.ts';
import type {
  FailedJob,
  FailedRange,
  Job,
  JobOptions,
  NewJob,
  Queue,
  QueueCounts,
  QueueWorker,
  TransactionQueue,
  WorkOptions,
} from './queue-calls.ts';
import { QueueEdit } from './queue-edit.ts';
import { type Failure, parseRecord, prefixOf } from './queue-records.ts';
import { type QueueDependencies, type QueueOptions, QueueStore } from './queue-store.ts';
import { workSettingsOf } from './work-settings.ts';

const known = {
  add: { ...callOptions, ...jobOptions },
  newJob: { ...jobOptions, value: true },
  failed: { ...callOptions, after: true, limit: true },
};

/** Each transaction's edits, by the name of the queue: all of its steps in a queue share a record of counts. */
const edits = new WeakMap<object, Map<string, QueueEdit>>();

/** A queue whose calls are transactions over its collection. */
export class StoredQueue<Value> implements Queue<Value> {
  readonly name: string;
  readonly #store: QueueStore<Value>;
  readonly #activity: QueueActivity;
  readonly #batcher = new AddBatcher((jobs) => this.#addAll(jobs));

  /** @throws {TransactionError} with code `invalidArgument`. */
  constructor(name: string, options: QueueOptions | undefined, deps: QueueDependencies) {
    this.#store = new QueueStore(name, options, deps);
    this.#activity = deps.activity;
    this.name = name;
  }

  async add(value: Value, options?: JobOptions & Options): Promise<string> {
    checkOptions('add', options, known.add);
    const job = checkedJob(this.#store.shape, value, options);
    const { signal, timeoutMs } = options ?? {};
    // A value that its schema refuses must not fail the jobs that would share its transaction.
    const { length } = job.content instanceof Promise ? await job.content : job.content;
    if (signal === undefined && timeoutMs === undefined) return this.#batcher.add(job, length);
    return (await this.#addAll([job], { signal, timeoutMs }))[0] as string;
  }

  async addMany(jobs: readonly NewJob<Value>[], options?: Options): Promise<string[]> {
    checkOptions('addMany', options, callOptions);
    if (!Array.isArray(jobs)) throw invalid(`addMany: expected an array of jobs, got ${shown(jobs)}`);
    const check = async (job: NewJob<Value>, at: number): Promise<CheckedJob> => {
      try {
        if (typeof job !== 'object' || job === null || !('value' in job)) {
          throw invalid(`expected { value, delayMs, id }, got ${shown(job)}`);
        }
        checkOptions('job', job, known.newJob);
        const checked = checkedJob(this.#store.shape, job.value, job);
        await checked.content;
        return checked;
      } catch (error) {
        if (error instanceof TransactionError) error.message = `jobs[${at}]: ${error.message}`;
        throw error;
      }
    };
    return this.#addAll(await Promise.all(Array.from(jobs, check)), options);
  }

  work(handler: (job: Job<Value>) => unknown, options?: WorkOptions<Value>): QueueWorker {
    if (typeof handler !== 'function') throw invalid(`work: expected a function, got ${shown(handler)}`);
    const settings = workSettingsOf(options, this.#store.runtime.random);
    return this.#activity.start(() => new LeasingWorker(this.#store, handler, settings));
  }

  async counts(options?: Options): Promise<QueueCounts> {
    checkOptions('counts', options, callOptions);
    return this.#store.edit((edit) => edit.counts(), options);
  }

  async failed(range?: FailedRange): Promise<FailedJob<Value>[]> {
    checkOptions('failed', range, known.failed);
    const { after, limit = 1_000, signal, timeoutMs } = range ?? {};
    const bounds = { prefix: prefixOf.failed, after: prefixOf.failed + (after === undefined ? '' : checkedId(after)) };
    const list = async (edit: QueueEdit): Promise<FailedJob<Value>[]> => {
      const found: (Failure & { readonly id: string })[] = [];
      for await (const { key, value } of edit.records.scan({ ...bounds, limit })) {
        found.push({ id: key.slice(prefixOf.failed.length), ...parseRecord<Failure>(key, value) });
      }
      const contents = await edit.valuesOf(found);
      return found.map(({ atMs, error, id, state }, at) => {
        const value = this.#valueIfReadable(id, contents[at]) as Value;
        return { id, value, attempts: state.attempts ?? 0, error, failedAt: new Date(atMs) };
      });
    };
    return this.#store.edit(list, { signal, timeoutMs });
  }

  async retry(id: string, options?: Options): Promise<boolean> {
    checkOptions('retry', options, callOptions);
    checkedId(id);
    return this.#store.edit((edit) => edit.retry(id), options);
  }

  async remove(id: string, options?: Options): Promise<boolean> {
    checkOptions('remove', options, callOptions);
    checkedId(id);
    return this.#store.edit((edit) => edit.remove(id), options);
  }

  [joinTransaction](tx: WholeTransaction<unknown>): TransactionQueue<Value> {
    // This refuses a queue of another database, which may have the same name as one of the transaction's.
    tx.in(this.#store.records);
    const byName = edits.get(tx) ?? new Map<string, QueueEdit>();
    const edit = byName.get(this.name) ?? new QueueEdit(this.#store, tx);
    edits.set(tx, byName.set(this.name, edit));
    return {
      add: (value, options) => {
        checkOptions('add', options, jobOptions);
        return edit.add(checkedJob(this.#store.shape, value, options));
      },
    };
  }

  #addAll(jobs: readonly CheckedJob[], options?: Options): Promise<string[]> {
    return this.#store.edit((edit) => jobs.map((job) => edit.add(job)), options);
  }

  /** A job that has failed because no worker could read its value must not hide the others. */
  #valueIfReadable(id: string, content: Uint8Array | undefined): Value | undefined {
    try {
      return this.#store.decode(id, content);
    } catch {
      return undefined;
    }
  }
}
