import { assert, type TimerHandle } from '@flotilla/runtime';
import type { SendOutcome } from './mailbox.ts';
import { Ring } from './ring.ts';
import { Supervisor, type WhilePresent } from './supervisor.ts';
import type { StartTaskHost, TaskHost } from './task-host.ts';
import type { TaskFailureCode, TaskWorker, TaskWorkerOptions, TaskWorkerStats } from './task-worker.ts';

interface Entry<Task> {
  readonly task: Task;
  attempts: number;
}

/**
 * A task worker over hosts that may fail: the queue lives here and outlasts them.
 *
 * One task at a time is with the host, so a deadline and a retry concern one task only; the time a task takes to a
 * thread and back (about 30 µs) is small against what deserves a thread. A task whose attempt failed stays at the front
 * of the queue, so that tasks complete in the order they were scheduled. When a host fails before it is ready, the task
 * at the front is charged with the attempt, so that a handler that cannot be created fails its tasks instead of keeping
 * them.
 */
export class SupervisedWorker<Task, Result> implements TaskWorker<Task> {
  readonly #options: TaskWorkerOptions<Task, Result>;
  readonly #runsOn: 'thread' | 'inline';
  readonly #hosts: Supervisor<TaskHost<Task>>;
  readonly #queue = new Ring<Entry<Task>>();
  /** The task at the front: with the host when `#isRunning`, else waiting for its next attempt. */
  #current: Entry<Task> | undefined;
  #results: Result[] = [];
  /** Whether there is no host for want of tasks, so that the next task has to start one. */
  #isDormant: boolean;
  #isReady = false;
  #isRunning = false;
  #isPumpDeferred = false;
  #done = 0;
  #failed = 0;
  #retried = 0;
  /** The one timer that is armed: start deadline, task deadline, or the end of an idle host. */
  #timer: TimerHandle | undefined;
  #closing: Promise<void> | undefined;
  #onQuiet: (() => void) | undefined;

  constructor(
    options: TaskWorkerOptions<Task, Result>,
    startHost: StartTaskHost<Task, Result>,
    runsOn: 'thread' | 'inline' = 'inline',
  ) {
    const { capacity, maxAttempts = 3, maxRestartBackoffMs = 5_000, restartBackoffMs = 50 } = options;
    assert(Number.isSafeInteger(capacity) && capacity >= 1, 'a capacity is a whole number of at least 1', { capacity });
    assert(Number.isSafeInteger(maxAttempts) && maxAttempts >= 1, 'a task is attempted at least once', { maxAttempts });
    this.#options = options;
    this.#runsOn = runsOn;
    this.#hosts = new Supervisor({
      timers: options.timers,
      backoff: { backoffInitialMs: restartBackoffMs, backoffMaxMs: maxRestartBackoffMs },
      start: (whilePresent) => this.#start(startHost, whilePresent),
      onRefused: (cause) => this.#replace('startFailed', cause),
    });
    this.#isDormant = options.idleMs !== undefined;
    if (!this.#isDormant) this.#hosts.start();
  }

  get name(): string {
    return this.#options.name;
  }

  get pending(): number {
    return this.#queue.length + (this.#current === undefined ? 0 : 1);
  }

  get stats(): TaskWorkerStats {
    return {
      done: this.#done,
      failed: this.#failed,
      retried: this.#retried,
      replaced: this.#hosts.replaced,
      pending: this.pending,
      isRunning: this.#isRunning,
      runsOn: this.#runsOn,
      threadId: this.#closing === undefined ? this.#hosts.child?.threadId : undefined,
    };
  }

  schedule(task: Task): SendOutcome {
    if (this.#closing !== undefined) return 'closed';
    if (this.pending >= this.#options.capacity) return 'full';
    this.#queue.push({ task, attempts: 0 });
    if (!this.#isPumpDeferred) {
      this.#isPumpDeferred = true;
      this.#options.timers.defer(() => {
        this.#isPumpDeferred = false;
        this.#pump();
      });
    }
    return 'accepted';
  }

  close(): Promise<void> {
    this.#closing ??= this.#shutDown();
    return this.#closing;
  }

  #start(startHost: StartTaskHost<Task, Result>, whilePresent: WhilePresent): TaskHost<Task> {
    this.#armDeadline(this.#options.startDeadlineMs ?? 30_000, 'startFailed');
    return startHost({
      onReady: whilePresent(() => this.#becomeReady()),
      onResult: whilePresent((result) => this.#results.push(result)),
      onDone: whilePresent(() => this.#complete()),
      onFailed: whilePresent((code, cause) => this.#replace(code, cause)),
    });
  }

  #becomeReady(): void {
    assert(!this.#isReady, 'a host becomes ready once', { worker: this.name });
    this.#disarm();
    this.#isReady = true;
    this.#pump();
  }

  /** Gives the host its next task when it is free for one. */
  #pump(): void {
    if (this.#isDormant && this.pending > 0) {
      this.#isDormant = false;
      this.#hosts.startAfter(0);
    }
    while (this.#isReady && !this.#isRunning && this.#closing === undefined && this.#hosts.child !== undefined) {
      this.#current ??= this.#queue.shift();
      const entry = this.#current;
      if (entry === undefined) {
        this.#awaitIdleness();
        return;
      }
      this.#disarm();
      entry.attempts += 1;
      this.#results = [];
      try {
        this.#hosts.child.run(entry.task);
      } catch (cause) {
        this.#fail(entry, 'notPlainData', cause);
        continue;
      }
      this.#isRunning = true;
      if (this.#options.deadlineMs !== undefined) this.#armDeadline(this.#options.deadlineMs, 'deadlineExceeded');
    }
  }

  #awaitIdleness(): void {
    const { idleMs, timers } = this.#options;
    if (idleMs === undefined) return;
    this.#timer ??= timers.after(idleMs, () => {
      this.#forgetHost();
      this.#isDormant = true;
      void this.#closeHost();
    });
  }

  #forgetHost(): void {
    this.#disarm();
    this.#isReady = false;
    this.#isRunning = false;
  }

  #complete(): void {
    const entry = this.#current;
    assert(this.#isRunning && entry !== undefined, 'only a running task completes', { worker: this.name });
    this.#disarm();
    const results = this.#results;
    this.#results = [];
    this.#current = undefined;
    this.#isRunning = false;
    this.#hosts.noteHealthy();
    this.#done += 1;
    for (const result of results) this.#options.onResult(result, entry.task);
    this.#onQuiet?.();
    this.#pump();
  }

  /** Ends the present host and, unless the worker is being closed, arms the start of the next. */
  #replace(code: TaskFailureCode, cause: unknown): void {
    const { logger, maxAttempts = 3 } = this.#options;
    this.#forgetHost();
    this.#hosts.fail();
    const entry = this.#takeCharged(code);
    const isFinal = entry !== undefined && (entry.attempts >= maxAttempts || this.#closing !== undefined);
    const fields = { worker: this.name, code, attempts: entry?.attempts ?? 0, isFinal, error: cause };
    if (this.#closing !== undefined) {
      logger.warn('a task worker failed while it was being closed', fields);
    } else {
      logger.warn('a task worker failed and is being replaced', { ...fields, backoffMs: this.#hosts.replace() });
    }
    if (entry !== undefined && isFinal) this.#fail(entry, code, cause);
    else if (entry !== undefined) this.#retried += 1;
    this.#onQuiet?.();
  }

  /** The task that the failed attempt counts for. */
  #takeCharged(code: TaskFailureCode): Entry<Task> | undefined {
    if (code !== 'startFailed' && this.#current === undefined) return undefined;
    this.#current ??= this.#queue.shift();
    if (this.#current !== undefined && code === 'startFailed') this.#current.attempts += 1;
    return this.#current;
  }

  #fail(entry: Entry<Task>, code: TaskFailureCode, cause: unknown): void {
    if (this.#current === entry) this.#current = undefined;
    this.#failed += 1;
    this.#options.onFailure({ task: entry.task, code, attempts: entry.attempts, cause });
  }

  async #shutDown(): Promise<void> {
    // Callers of `close` see it closed before anything is failed, because `onFailure` may call back.
    await Promise.resolve();
    if (!this.#isRunning && this.#current !== undefined) this.#fail(this.#current, 'workerClosed', undefined);
    for (let entry = this.#queue.shift(); entry !== undefined; entry = this.#queue.shift()) {
      this.#fail(entry, 'workerClosed', undefined);
    }
    if (this.#isRunning) {
      await new Promise<void>((resolve) => {
        this.#onQuiet = resolve;
      });
    }
    this.#disarm();
    await this.#closeHost();
  }

  async #closeHost(): Promise<void> {
    const { closeDeadlineMs = 10_000, logger, name: worker } = this.#options;
    const onOverdue = (): void =>
      logger.warn('a task worker did not close in time and is ended by force', { worker, closeDeadlineMs });
    try {
      await this.#hosts.retire((host) => host.close(), { deadlineMs: closeDeadlineMs, onOverdue });
    } catch (error) {
      logger.warn('a task handler failed to close', { worker, error });
    }
  }

  #armDeadline(deadlineMs: number, code: 'deadlineExceeded' | 'startFailed'): void {
    this.#timer = this.#options.timers.after(deadlineMs, () => {
      this.#replace(code, new Error(`not done within ${deadlineMs} ms`));
    });
  }

  #disarm(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
