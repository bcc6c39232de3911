import { assert, type BackoffBounds, backoffMs, type Random, type TimerHandle, type Timers } from '@flotilla/runtime';

/** What a supervisor keeps: a thread, or what stands in for one. */
export interface Child {
  /** Ends it by force. Resolves when it no longer holds anything. */
  kill(): Promise<void>;
}

/** Wraps a listener of a child's events, so that it is called only while that child is the present one. */
export type WhilePresent = <Args extends unknown[]>(listener: (...args: Args) => void) => (...args: Args) => void;

/** The options of a {@link Supervisor}. */
export interface SupervisorOptions<Kept extends Child> {
  readonly timers: Timers;
  /** The pause before a replacement, which doubles with each failure in a row. */
  readonly backoff: BackoffBounds;
  /** With this, each pause is shortened by chance. */
  readonly random?: Random | undefined;
  readonly start: (whilePresent: WhilePresent) => Kept;
  /** `start` has thrown after a pause. The system may refuse a thread at any time, as under a limit on processes. */
  readonly onRefused: (cause: unknown) => void;
}

/** How long a child may take to close, and what is done just before it is killed for taking longer. */
export interface CloseDeadline {
  readonly deadlineMs: number;
  readonly onOverdue: () => void;
}

/**
 * Keeps one child at a time: starts it, kills one that has failed, and starts the next after a back-off. Its owner says what counts as a
 * failure, and what becomes of the work of a child that has failed.
 *
 * Invariants: only the present child is heard, which `#epoch` identifies. A child that follows a pause starts only when the former one is
 * gone, so that two never hold the same files or speak for the same store.
 */
export class Supervisor<Kept extends Child> {
  readonly #options: SupervisorOptions<Kept>;
  #child: Kept | undefined;
  #epoch = 0;
  #failuresInARow = 0;
  #replaced = 0;
  #isStartDue = false;
  #pause: TimerHandle | undefined;
  /** Resolves when the last child that was killed or retired is gone. */
  #gone: Promise<void> = Promise.resolve();

  constructor(options: SupervisorOptions<Kept>) {
    this.#options = options;
  }

  /** The present child. */
  get child(): Kept | undefined {
    return this.#child;
  }

  /** Whether a child is going to be started. */
  get isStartDue(): boolean {
    return this.#isStartDue;
  }

  /** Failures since `noteHealthy`. */
  get failuresInARow(): number {
    return this.#failuresInARow;
  }

  /** Children that have failed and were replaced. */
  get replaced(): number {
    return this.#replaced;
  }

  /** Starts a child now. */
  start(): void {
    assert(this.#child === undefined, 'a supervisor has one child at a time');
    this.release();
    const epoch = this.#epoch;
    this.#child = this.#options.start((listener) => (...args) => {
      if (epoch === this.#epoch) listener(...args);
    });
  }

  /** Starts a child when the former one is gone, and `pauseMs` have passed since. */
  startAfter(pauseMs: number): void {
    const epoch = this.#epoch;
    this.#isStartDue = true;
    void this.#gone.then(() => {
      if (epoch !== this.#epoch) return;
      this.#pause = this.#options.timers.after(pauseMs, () => {
        try {
          this.start();
        } catch (cause) {
          this.#options.onRefused(cause);
        }
      });
    });
  }

  /** The child has shown that it works, so the next pause is the shortest again. */
  noteHealthy(): void {
    this.#failuresInARow = 0;
  }

  /** Kills the child, if there is one, and counts a failure. */
  fail(): void {
    this.#gone = this.release()?.kill() ?? this.#gone;
    this.#failuresInARow += 1;
  }

  /** Starts another child for the one that has failed. Returns the pause before that. */
  replace(): number {
    const pauseMs = backoffMs(this.#failuresInARow, this.#options.backoff, this.#options.random);
    this.#replaced += 1;
    this.startAfter(pauseMs);
    return pauseMs;
  }

  /** Hears the child no more, and gives up a start that is due. The child has to end by itself, or the caller ends it. */
  release(): Kept | undefined {
    const child = this.#child;
    this.#epoch += 1;
    this.#child = undefined;
    this.#isStartDue = false;
    this.#pause?.cancel();
    return child;
  }

  /**
   * Releases the child, and has `close` end it. A child that is not closed in time is killed.
   * Settles when no child is left, and rejects if `close` has done so in time.
   */
  retire(close: (child: Kept) => Promise<void>, deadline: CloseDeadline): Promise<void> {
    const child = this.release();
    if (child === undefined) return this.#gone;
    const closed = this.#closeInTime(child, close, deadline);
    // The caller hears of a failure.
    this.#gone = closed.catch(() => {});
    return closed;
  }

  async #closeInTime(child: Kept, close: (child: Kept) => Promise<void>, deadline: CloseDeadline): Promise<void> {
    const closed = new AbortController();
    const overdue = this.#options.timers.sleep(deadline.deadlineMs, closed.signal).then(
      () => {
        deadline.onOverdue();
        return child.kill();
      },
      () => {},
    );
    try {
      await Promise.race([close(child), overdue]);
    } finally {
      closed.abort();
    }
  }
}
