import type { CheckedJob } from './checked-job.ts';
import { limits } from './queue-limits.ts';

interface Waiting {
  readonly job: CheckedJob;
  readonly bytes: number;
  readonly resolve: (id: string) => void;
  readonly reject: (error: unknown) => void;
}

/** Lets the jobs that are added at once, or while a transaction is under way, share the next transaction. They keep their order. */
export class AddBatcher {
  readonly #addAll: (jobs: readonly CheckedJob[]) => Promise<string[]>;
  readonly #waiting: Waiting[] = [];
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

  async #run(): Promise<void> {
    while (this.#waiting.length > 0) {
      let bytes = 0;
      const end = this.#waiting.findIndex((one, at) => {
        bytes += one.bytes;
        return at === limits.maxBatchJobs || (at > 0 && bytes > limits.maxBatchBytes);
      });
      const batch = this.#waiting.splice(0, end < 0 ? this.#waiting.length : end);
      try {
        const ids = await this.#addAll(batch.map(({ job }) => job));
        for (const [at, { resolve }] of batch.entries()) resolve(ids[at] as string);
      } catch (error) {
        for (const { reject } of batch) reject(error);
      }
    }
    this.#isRunning = false;
  }
}
