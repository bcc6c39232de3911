import type { ResourceLimits } from 'node:worker_threads';
import { unreachable } from '@flotilla/runtime';
import { reviveError } from './plain-error.ts';
import { SupervisedWorker } from './supervised-worker.ts';
import type { TaskHost, TaskHostEvents } from './task-host.ts';
import type { TaskFailureCode, TaskWorker, TaskWorkerOptions } from './task-worker.ts';
import { startThread, type Thread } from './thread.ts';
import type { FromThread, ToThread } from './thread-message.ts';

/** The options of `spawnThreadWorker`. */
export interface ThreadWorkerOptions<Task, Result> extends TaskWorkerOptions<Task, Result> {
  /** The compiled module that the thread runs; it calls `serveTaskHandler`. */
  readonly entry: URL;
  /** Plain data for the handler: paths, limits, a log level. */
  readonly workerData?: unknown;
  /** Limits of the thread's heap. */
  readonly resourceLimits?: ResourceLimits | undefined;
  /** Lets the process end while the thread has no task. */
  readonly releasesProcess?: boolean | undefined;
}

/**
 * Spawns a worker that handles its tasks on a thread of its own. A thread whose handler throws, that ends, or that
 * overruns the task deadline is replaced after a back-off, and its task is attempted again on the next.
 *
 * The thread keeps the process alive: until the worker is closed, or has been idle for `idleMs`, unless it `releasesProcess`.
 */
export function spawnThreadWorker<Task, Result>(options: ThreadWorkerOptions<Task, Result>): TaskWorker<Task> {
  return new SupervisedWorker<Task, Result>(options, (events) => new ThreadHost(options, events), 'thread');
}

class ThreadHost<Task, Result> implements TaskHost<Task> {
  readonly #events: TaskHostEvents<Result>;
  readonly #thread: Thread<ToThread<Task>>;
  readonly #releasesProcess: boolean;
  #isReady = false;
  #taskId = 0;
  #closing: { resolve(): void; reject(reason: unknown): void } | undefined;

  constructor(options: ThreadWorkerOptions<Task, Result>, events: TaskHostEvents<Result>) {
    this.#events = events;
    this.#releasesProcess = options.releasesProcess === true;
    const { entry, name, resourceLimits, workerData } = options;
    this.#thread = startThread({
      entry,
      name,
      workerData,
      resourceLimits,
      onMessage: (message: FromThread<Result>) => this.#dispatch(message),
      onEnd: (cause) => this.#end('threadExited', cause),
    });
  }

  get threadId(): number {
    return this.#thread.threadId;
  }

  run(task: Task): void {
    this.#thread.post({ type: 'task', id: this.#taskId + 1, task });
    this.#taskId += 1;
    this.#hold(true);
  }

  async close(): Promise<void> {
    const closed = new Promise<void>((resolve, reject) => {
      this.#closing = { resolve, reject };
    });
    this.#hold(true);
    this.#thread.post({ type: 'close' });
    try {
      await closed;
    } finally {
      await this.kill();
    }
  }

  kill(): Promise<void> {
    return this.#thread.kill();
  }

  #hold(isBusy: boolean): void {
    if (this.#releasesProcess) this.#thread.holdProcess(isBusy || this.#closing !== undefined);
  }

  #dispatch(message: FromThread<Result>): void {
    switch (message.type) {
      case 'ready':
        this.#isReady = true;
        this.#hold(false);
        this.#events.onReady();
        return;
      case 'result':
        if (message.id === this.#taskId) this.#events.onResult(message.result);
        return;
      case 'done':
        if (message.id !== this.#taskId) return;
        this.#hold(false);
        this.#events.onDone();
        return;
      case 'failed':
        this.#end('handlerThrew', reviveError(message.error));
        return;
      case 'closed':
        if (message.error === undefined) this.#closing?.resolve();
        else this.#closing?.reject(reviveError(message.error));
        return;
      default:
        unreachable(message, 'message from a thread');
    }
  }

  /** Reports the end of the thread to whoever waits for something of it; the worker hears the first report only. */
  #end(code: TaskFailureCode, cause: unknown): void {
    this.#closing?.reject(cause);
    this.#events.onFailed(this.#isReady ? code : 'startFailed', cause);
  }
}
