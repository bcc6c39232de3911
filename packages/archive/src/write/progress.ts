import type { Clock } from '@flotilla/runtime';

/** The tasks of a writer, in the order in which their failures matter. */
const tasks = ['upload', 'round', 'backup', 'retention'] as const;

/** One of the tasks of a writer. `upload` includes acquiring the archive. */
export type Task = (typeof tasks)[number];

/** The latest failure of a task, and the monotonic time since which the task has been failing. */
export interface Failure {
  readonly task: Task;
  readonly error: Error;
  readonly sinceMs: number;
}

/** Whether the tasks of a writer get on, and why they do not. */
export class Progress {
  /** The monotonic times at which work was last done, and at which a task last failed. */
  advancedMs: number;
  failedMs = Number.NEGATIVE_INFINITY;
  /** Hears of each failure. */
  onFailure: (task: Task, error: Error) => void = () => {};
  readonly #clock: Clock;
  readonly #failures = new Map<Task, Failure>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.advancedMs = clock.monotonicMs();
  }

  /** Those of all tasks that are failing; the one that matters most comes first. */
  get failures(): Failure[] {
    return tasks.flatMap((task) => this.#failures.get(task) ?? []);
  }

  get failure(): Failure | undefined {
    return this.failures[0];
  }

  /** Notes that the target has taken a file. */
  advance(): void {
    this.advancedMs = this.#clock.monotonicMs();
  }

  succeed(task: Task): void {
    this.#failures.delete(task);
  }

  fail(task: Task, cause: unknown): void {
    const error = Error.isError(cause) ? cause : new Error(String(cause));
    const nowMs = this.#clock.monotonicMs();
    if (task !== 'retention') this.failedMs = nowMs;
    this.#failures.set(task, { task, error, sinceMs: this.#failures.get(task)?.sinceMs ?? nowMs });
    this.onFailure(task, error);
  }
}
