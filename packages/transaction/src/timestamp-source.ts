import type { Timers } from '@flotilla/runtime';
import {
  isSchedulerError,
  type SchedulerClient,
  type TimestampCalls,
  timestampCallsOf,
} from '@flotilla/scheduler-client';
import { timestampOf } from './timestamp.ts';

/** For how long a caller still wants its timestamp. */
export interface TimeLeft {
  readonly remainingMs: number;
  readonly signal: AbortSignal | undefined;
}

interface Waiting {
  readonly time: TimeLeft | undefined;
  readonly resolve: (timestamp: bigint) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Requests under way at once. Each costs more than all the timestamps that it brings, so that under load many share one; a second
 * keeps a slow answer from holding everybody up.
 */
const mostRequests = 2;

/** The pause before a scheduler that was unavailable is asked again. */
const askAgainMs = 200;

/**
 * Fetches timestamps from the scheduler. Those requested in one turn, or while the most requests are under way, share
 * one request.
 */
export class TimestampSource {
  readonly #scheduler: TimestampCalls;
  readonly #timers: Timers;
  #waiting: Waiting[] = [];
  #requests = 0;
  /** The first and the last of those that have come in this turn. */
  #newest: readonly [bigint, bigint] | undefined;

  constructor(scheduler: Pick<SchedulerClient, 'allocateTimestamps'>, timers: Timers) {
    this.#scheduler = timestampCallsOf(scheduler);
    this.#timers = timers;
  }

  /** A timestamp later than every one that was given out before, to whomever. An unavailable scheduler is asked again while `time` lasts. */
  next(time?: TimeLeft): Promise<bigint> {
    return new Promise((resolve, reject) => this.#enqueue({ resolve, reject, time }));
  }

  /** Whether a timestamp has only just come, so that whoever was given it has waited for nothing since. */
  isJustGiven(timestamp: bigint): boolean {
    return this.#newest !== undefined && this.#newest[0] <= timestamp && timestamp <= this.#newest[1];
  }

  #enqueue(waiting: Waiting): void {
    this.#waiting.push(waiting);
    if (this.#waiting.length === 1 && this.#requests < mostRequests) this.#askSoon();
  }

  /** The scheduler's client has limits of its own, which may be shorter than the caller's time. */
  #askAgain({ reject, resolve, time }: Waiting, error: unknown): void {
    if (time === undefined || time.remainingMs <= askAgainMs || time.signal?.aborted === true) {
      reject(error);
      return;
    }
    const end = this.#timers.after(time.remainingMs, () => reject(error));
    this.#timers.after(askAgainMs, () => {
      void this.next(time)
        .then(resolve, reject)
        .finally(() => end.cancel());
    });
  }

  /** Asks for all that gathers in this turn. */
  #askSoon(): void {
    this.#requests += 1;
    this.#timers.defer(() => {
      const waiting = this.#waiting;
      this.#waiting = [];
      this.#ask(waiting).finally(() => {
        this.#requests -= 1;
        if (this.#waiting.length > 0) this.#askSoon();
      });
    });
  }

  async #ask(waiting: readonly Waiting[]): Promise<void> {
    // The other request has taken them along.
    if (waiting.length === 0) return;
    try {
      const { logical, physical } = await this.#scheduler.allocateTimestamps(waiting.length);
      const first = timestampOf(physical, logical - waiting.length + 1);
      this.#noteNewest(first, first + BigInt(waiting.length - 1));
      let next = first;
      for (const { resolve } of waiting) {
        resolve(next);
        next += 1n;
      }
    } catch (error) {
      for (const one of waiting) {
        if (isSchedulerError(error, 'unavailable')) this.#askAgain(one, error);
        else one.reject(error);
      }
    }
  }

  #noteNewest(first: bigint, last: bigint): void {
    const newest = [first, last] as const;
    this.#newest = newest;
    this.#timers.defer(() => {
      if (this.#newest === newest) this.#newest = undefined;
    });
  }
}
