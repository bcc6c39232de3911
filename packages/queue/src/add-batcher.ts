import { type Clock, Line } from '@flotilla/runtime';
import {
  admissionErrors,
  type CallRecord,
  currentCall,
  TransactionError,
  type Waiter,
  type WaitQueue,
  withinCall,
} from '@flotilla/txn-client';
import type { CheckedJob } from './checked-job.ts';
import { limits } from './queue-limits.ts';

/** A job that waits for its transaction. */
export interface WaitingJob {
  readonly job: CheckedJob;
  readonly bytes: number;
  /** The record of its `add`, if that has one. */
  readonly record?: CallRecord | undefined;
  /** Set when its transaction has succeeded. */
  id: string;
}

/** The dependencies of an `AddBatcher`. */
export interface AddBatcherOptions {
  readonly addAll: (jobs: readonly CheckedJob[]) => Promise<string[]>;
  /** The time that `addAll` has. */
  readonly timeoutMs: number;
  /** Ends the waits that are too long. */
  readonly waits: WaitQueue<WaitingJob>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

/** This part of a timeout counts as a whole one, because a transaction may give up with a tenth of its time left. */
const outageShare = 0.9;

/**
 * Lets the jobs that are added at once, or while a transaction is under way, share the next transaction. They keep their order.
 *
 * A job of a burst waits for as long as the transactions before it succeed, unless `maxWaitMs` or lasting overload ends the wait. If the
 * database answers none of them for a whole timeout, the jobs that have waited all that time fail too, since each further transaction would
 * take a timeout of its own.
 */
export class AddBatcher {
  readonly #options: AddBatcherOptions;
  readonly #line = new Line<Waiter<WaitingJob>>();
  #isRunning = false;

  constructor(options: AddBatcherOptions) {
    this.#options = options;
  }

  /** `bytes` is the size of the job's value, which has passed its schema. */
  add(job: CheckedJob, bytes: number): Promise<string> {
    const { clock, timeoutMs, waits } = this.#options;
    const call = { job, bytes, record: currentCall(), id: '' };
    call.record?.noteWaits('admission', 1);
    // What a job takes of a transaction, in jobs.
    const weight = Math.max(1, Math.floor((limits.maxBatchJobs * bytes) / limits.maxBatchBytes));
    const arrivedAtMs = clock.monotonicMs();
    const arrival = {
      call,
      weight,
      timeoutMs,
      arrivedAtMs,
      deadlineMs: Number.POSITIVE_INFINITY,
      errors: admissionErrors,
    };
    const turn = waits.join(this.#line, arrival, undefined);
    if (!this.#isRunning) {
      this.#isRunning = true;
      // A shared transaction belongs to no one call. All of its time counts as the commit of each.
      void Promise.resolve().then(() => withinCall(undefined, () => this.#run()));
    }
    return turn.then(() => call.id);
  }

  async #run(): Promise<void> {
    const { clock, timeoutMs, waits } = this.#options;
    /** Since when the database has answered no transaction. */
    let silentSinceMs: number | undefined;
    while (this.#line.size > 0) {
      const sinceMs = silentSinceMs ?? clock.monotonicMs();
      silentSinceMs = undefined;
      try {
        await this.#addNext();
      } catch (error) {
        if (!isUnanswered(error)) continue;
        if (clock.monotonicMs() - sinceMs >= outageShare * timeoutMs) this.#failUpTo(sinceMs, error);
        else if ((this.#line.oldest?.item.arrivedAtMs ?? Number.POSITIVE_INFINITY) <= sinceMs) silentSinceMs = sinceMs;
      } finally {
        waits.review([this.#line], clock.monotonicMs());
      }
    }
    this.#isRunning = false;
  }

  /** Adds the first jobs in one transaction, and tells their callers. Throws what they were told of a failure. */
  async #addNext(): Promise<void> {
    const { addAll, clock, waits } = this.#options;
    const nowMs = clock.monotonicMs();
    const batch: Waiter<WaitingJob>[] = [];
    let bytes = 0;
    for (let next = this.#line.oldest?.item; next !== undefined; next = this.#line.oldest?.item) {
      bytes += next.call.bytes;
      if (batch.length === limits.maxBatchJobs || (batch.length > 0 && bytes > limits.maxBatchBytes)) break;
      waits.take(next, nowMs);
      next.call.record?.noteWaits('admission', -1);
      next.call.record?.noteWaits('commit', 1);
      batch.push(next);
    }
    try {
      const ids = await addAll(batch.map(({ call }) => call.job));
      for (const [at, { call, resolve }] of batch.entries()) {
        call.id = ids[at] as string;
        resolve();
      }
    } catch (error) {
      for (const { reject } of batch) reject(error);
      throw error;
    }
  }

  #failUpTo(arrivedAtMs: number, error: TransactionError): void {
    const reason = Error.isError(error.cause) ? ` (${error.cause.message})` : '';
    const text = `the job was not added: it waited behind earlier jobs, for which the database was unavailable${reason}`;
    const failure = new TransactionError('unavailable', text, { cause: error });
    for (let first = this.#line.oldest?.item; first !== undefined; first = this.#line.oldest?.item) {
      if (first.arrivedAtMs > arrivedAtMs) return;
      this.#options.waits.refuse(first, failure);
    }
  }
}

function isUnanswered(error: unknown): error is TransactionError {
  return error instanceof TransactionError && (error.code === 'unavailable' || error.code === 'outcomeUnknown');
}
