import type { Clock } from '@flotilla/runtime';

/** The tasks of a writer, in the order in which their failures matter. */
const tasks = ['upload', 'round', 'backup', 'retention'] as const;

/** One of the tasks of a writer. `upload` includes claiming the archive. */
export type Task = (typeof tasks)[number];

/** Whether the tasks of a writer get on, and why they do not. */
export class Progress {
  /** The monotonic times at which work was last done, and at which a task last failed. */
  advancedMs: number;
  failedMs = Number.NEGATIVE_INFINITY;
  /** Hears of each failure. */
  onFailure: (task: Task, error: Error) => void = () => {};
  readonly #clock: Clock;
  readonly #failures = new Map<Task, { readonly error: Error; readonly sinceMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
    this.advancedMs = clock.monotonicMs();
  }

  /** The failure that matters most, and the monotonic time since which its task has been failing. */
  get failure(): { readonly error: Error; readonly sinceMs: number } | undefined {
    return tasks.map((task) => this.#failures.get(task)).find((failure) => failure !== undefined);
  }

  /** Notes that the target has taken a file. */
  advance(): void {
    this.advancedMs = this.#clock.monotonicMs();
  }

  succeed(task: Task): void {
    this.#failures.delete(task);
  }

  fail(task: Task, cause: unknown): void {
    const error = cause instanceof Error ? cause : new Error(String(cause));
    const nowMs = this.#clock.monotonicMs();
    if (task !== 'retention') this.failedMs = nowMs;
    this.#failures.set(task, { error, sinceMs: this.#failures.get(task)?.sinceMs ?? nowMs });
    this.onFailure(task, error);
  }
}
