import { assert, type Runtime, type TimerHandle } from '@flotilla/runtime';
import type { CallTime } from './call-time.ts';

/** After this time without an ended call, the running calls are taken for stuck, and no longer keep others waiting. */
const stallMs = 1_000;
/** A call that has waited begins only if it has this many times the duration of the latest call left. */
const timeMargin = 2;

/**
 * Lets the calls of a burst run oldest first, and only so many at a time that they finish. Without it, calls of several steps all advance
 * in step and meet their deadlines together.
 *
 * Calls are numbered as they begin, and at most `size` may lie behind the newest call that has ended. So a call that waits for a lock
 * or for a region without a leader stops counting as soon as a later call has overtaken it.
 */
export class CallWindow {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #size: number;
  /** In the order of arrival. Invariant: empty unless the window is full. */
  readonly #waiting = new Set<{ readonly time: CallTime; readonly begin: (number: number) => void }>();
  #begun = 0;
  /** Calls up to this number do not count. Invariant: at most `#begun`. */
  #passed = 0;
  #latestDurationMs = 0;
  #stallTimer: TimerHandle | undefined;
  #passedAtLastLook = 0;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>, size: number) {
    this.#runtime = runtime;
    this.#size = size;
  }

  /** @throws {TransactionError} with code `unavailable` or `cancelled` if the call ends before `work` has begun. */
  async run<Result>(time: CallTime, work: () => Promise<Result>): Promise<Result> {
    const number = this.#isFull ? await this.#wait(time) : this.#nextNumber();
    const { clock } = this.#runtime;
    const startMs = clock.monotonicMs();
    try {
      return await work();
    } finally {
      if (number > this.#passed) {
        this.#latestDurationMs = Math.min(clock.monotonicMs() - startMs, stallMs);
        this.#pass(number);
      }
    }
  }

  get #isFull(): boolean {
    return this.#begun - this.#passed >= this.#size;
  }

  #nextNumber(): number {
    this.#begun += 1;
    return this.#begun;
  }

  async #wait(time: CallTime): Promise<number> {
    const waiter = { time, begin: (_number: number): void => {} };
    try {
      return await time.waitFor(
        "this client's earlier writes, of which there are more than the database can carry",
        () =>
          new Promise((resolve) => {
            waiter.begin = resolve;
            if (time.ended !== undefined) return;
            this.#waiting.add(waiter);
            this.#watchForStall();
          }),
      );
    } finally {
      this.#waiting.delete(waiter);
      if (this.#waiting.size === 0) this.#stopWatching();
    }
  }

  #pass(number: number): void {
    assert(number <= this.#begun, 'only a call that has begun can pass', { number, begun: this.#begun });
    this.#passed = number;
    for (const waiter of this.#waiting) {
      if (this.#isFull) return;
      this.#waiting.delete(waiter);
      // Under lasting overload the oldest calls have hardly any time left. Such a call is left to its deadline, and costs nothing.
      if (waiter.time.remainingMs >= timeMargin * this.#latestDurationMs) waiter.begin(this.#nextNumber());
    }
  }

  #watchForStall(): void {
    if (this.#stallTimer !== undefined) return;
    this.#passedAtLastLook = this.#passed;
    this.#stallTimer = this.#runtime.timers.after(stallMs, () => {
      this.#stallTimer = undefined;
      if (this.#passed === this.#passedAtLastLook) this.#pass(this.#begun);
      if (this.#waiting.size > 0) this.#watchForStall();
    });
  }

  #stopWatching(): void {
    this.#stallTimer?.cancel();
    this.#stallTimer = undefined;
  }
}
