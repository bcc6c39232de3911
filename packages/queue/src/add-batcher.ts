import { TransactionError } from '@flotilla/txn-client';
import type { CheckedJob } from './checked-job.ts';
import { limits } from './queue-limits.ts';

interface Waiting {
  readonly job: CheckedJob;
  readonly bytes: number;
  readonly resolve: (id: string) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Lets the jobs that are added at once, or while a transaction is under way, share the next transaction. They keep their order.
 *
 * A job waits for as long as the transactions before it succeed. If the database does not answer one of them, the jobs that have waited all
 * that time fail too, since each further transaction would take a timeout of its own.
 */
export class AddBatcher {
  readonly #addAll: (jobs: readonly CheckedJob[]) => Promise<string[]>;
  /** The jobs before `#first` have been taken. They are cut off only now and then, so that a burst takes linear time. */
  #waiting: Waiting[] = [];
  #first = 0;
  #isRunning = false;

  constructor(addAll: (jobs: readonly CheckedJob[]) => Promise<string[]>) {
    this.#addAll = addAll;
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
    while (this.#waitingCount > 0) {
      const batch = this.#take(this.#nextBatchSize());
      const countBehind = this.#waitingCount;
      try {
        const ids = await this.#addAll(batch.map(({ job }) => job));
        for (const [at, { resolve }] of batch.entries()) resolve(ids[at] as string);
      } catch (error) {
        for (const { reject } of batch) reject(error);
        if (!isUnanswered(error)) continue;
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
