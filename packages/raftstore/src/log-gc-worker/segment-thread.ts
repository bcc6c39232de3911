import { spawnThreadWorker, type TaskWorker, type TaskWorkerOptions, type TaskWorkerStats } from '@flotilla/actor';
import type { SegmentTask } from '@flotilla/engine';
import type { LogGcThreadData } from './entry.ts';

/** The options of a task worker that do not depend on its tasks. */
export type SegmentThreadOptions = Omit<TaskWorkerOptions<SegmentTask, number>, 'onResult' | 'onFailure'>;

interface Waiter {
  readonly resolve: (zeroedBytes: number) => void;
  readonly reject: (cause: unknown) => void;
}

/** The log-GC thread, which prepares and removes the files of a log's segments. */
export class SegmentThread {
  readonly #waiters = new Map<SegmentTask, Waiter>();
  readonly #worker: TaskWorker<SegmentTask>;

  constructor(logPath: string, options: SegmentThreadOptions) {
    this.#worker = spawnThreadWorker<SegmentTask, number>({
      ...options,
      entry: new URL('../../dist/log-gc-worker/entry.bundle.js', import.meta.url),
      workerData: { logPath } satisfies LogGcThreadData,
      onResult: (zeroedBytes, task) => this.#takeWaiter(task)?.resolve(zeroedBytes),
      // The log then does without the task, and the worker has logged the cause.
      onFailure: ({ task, code, cause }) => this.#takeWaiter(task)?.reject(cause ?? new Error(code)),
    });
  }

  get stats(): TaskWorkerStats {
    return this.#worker.stats;
  }

  perform(task: SegmentTask): Promise<number> {
    return new Promise((resolve, reject) => {
      const outcome = this.#worker.schedule(task);
      if (outcome === 'accepted') this.#waiters.set(task, { resolve, reject });
      else reject(new Error(`the queue of the log-GC thread is ${outcome}`));
    });
  }

  async close(): Promise<void> {
    await this.#worker.close();
  }

  #takeWaiter(task: SegmentTask): Waiter | undefined {
    const waiter = this.#waiters.get(task);
    this.#waiters.delete(task);
    return waiter;
  }
}
