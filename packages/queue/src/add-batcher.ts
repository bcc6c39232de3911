import type { Clock } from '@flotilla/runtime';
import { TransactionError } from '@flotilla/txn-client';
import type { CheckedJob } from './checked-job.ts';
import { limits } from './queue-limits.ts';

interface Waiting {
  readonly job: CheckedJob;
  readonly bytes: number;
  readonly resolve: (id: string) => void;
  readonly reject: (error: unknown) => void;
}

/** The transactions in a row that the database has not answered. */
interface Outage {
  readonly sinceMs: number;
  /** The jobs that have waited since then. */
  readonly jobs: number;
}

/** This part of a timeout counts as a whole one, because a transaction may give up with a tenth of its time left. */
const outageShare = 0.9;

/**
 * Lets the jobs that are added at once, or while a transaction is under way, share the next transaction. They keep their order.
 *
 * A job waits for as long as the transactions before it succeed. If the database answers none of them for a whole timeout, the jobs that have
 * waited all that time fail too, since each further transaction would take a timeout of its own.
 */
export class AddBatcher {
  readonly #addAll: (jobs: readonly CheckedJob[]) => Promise<string[]>;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #timeoutMs: number;
  /** The jobs before `#first` have been taken. They are cut off only now and then, so that a burst takes linear time. */
  #waiting: Waiting[] = [];
  #first = 0;
  #isRunning = false;

  /** `timeoutMs` is the time that `addAll` has. */
  constructor(
    addAll: (jobs: readonly CheckedJob[]) => Promise<string[]>,
    clock: Pick<Clock, 'monotonicMs'>,
    timeoutMs: number,
  ) {
    this.#addAll = addAll;
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  /** `bytes` is the size of the job's value, which has passed its schema. */
  add(job: CheckedJob, bytes: number): Promise<string> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ job, bytes, resolve, reject });
      if (this.#isRunning) return;
      this.#isRunning = true;
      void Promise.resolve().then(() => this.#run());
    });
  }

  get #waitingCount(): number {
    return this.#waiting.length - this.#first;
  }

  async #run(): Promise<void> {
    let outage: Outage | undefined;
    while (this.#waitingCount > 0) {
      const { jobs, sinceMs } = outage ?? { jobs: this.#waitingCount, sinceMs: this.#clock.monotonicMs() };
      outage = undefined;
      const batch = this.#take(this.#nextBatchSize());
      const countBehind = Math.max(0, jobs - batch.length);
      try {
        const ids = await this.#addAll(batch.map(({ job }) => job));
        for (const [at, { resolve }] of batch.entries()) resolve(ids[at] as string);
      } catch (error) {
        for (const { reject } of batch) reject(error);
        if (!isUnanswered(error)) continue;
        if (this.#clock.monotonicMs() - sinceMs < outageShare * this.#timeoutMs) {
          if (countBehind > 0) outage = { jobs: countBehind, sinceMs };
          continue;
        }
        const reason = error.cause instanceof Error ? ` (${error.cause.message})` : '';
        const text = `the job was not added: it waited behind earlier jobs, for which the database was unavailable${reason}`;
        const failure = new TransactionError('unavailable', text, { cause: error });
        for (const { reject } of this.#take(countBehind)) reject(failure);
      }
    }
    this.#isRunning = false;
  }

  #nextBatchSize(): number {
    const candidates = this.#waiting.slice(this.#first, this.#first + limits.maxBatchJobs);
    let bytes = 0;
    const end = candidates.findIndex((one, at) => {
      bytes += one.bytes;
      return at > 0 && bytes > limits.maxBatchBytes;
    });
    return end < 0 ? candidates.length : end;
  }

  #take(count: number): Waiting[] {
    const taken = this.#waiting.slice(this.#first, this.#first + count);
    this.#first += count;
    if (this.#first >= this.#waitingCount) {
      this.#waiting = this.#waiting.slice(this.#first);
      this.#first = 0;
    }
    return taken;
  }
}

function isUnanswered(error: unknown): error is TransactionError {
  return error instanceof TransactionError && (error.code === 'unavailable' || error.code === 'outcomeUnknown');
}
