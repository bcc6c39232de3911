import { assert, type Timers } from '@flotilla/runtime';
import { type SchedulerClient, type TimestampCalls, timestampCallsOf } from '@flotilla/scheduler-client';
import { durationOf, msBetween, timestampIn } from '@flotilla/txn-format';

interface Waiting {
  readonly resolve: (timestamp: bigint) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Requests under way at once. Each costs more than all the timestamps that it brings, so that under load many share one; a second
 * keeps a slow answer from holding everybody up.
 */
const mostRequests = 2;
/** Further callers of one turn wait for the next, so that a loop of transactions without I/O lets timers and sockets have their turn. */
const mostAtOnce = 64;

/**
 * Fetches timestamps from the scheduler. Those requested in one turn, or while the most requests are under way, share
 * one request. A scheduler in this process mostly answers at once.
 *
 * Invariant: callers go on in the order of their timestamps. So nobody is served at once while another waits, or has only just been answered.
 */
export class TimestampSource {
  readonly #scheduler: TimestampCalls;
  readonly #local: Pick<SchedulerClient, 'timestampsAtOnce'>;
  readonly #timers: Timers;
  /** The callers that were served at once in this turn. */
  #servedAtOnce = 0;
  #isAtHand = false;
  #waiting: Waiting[] = [];
  #requests = 0;
  /** A timestamp of the latest answer, and its lead. */
  #latest = 0n;
  #leadMs = 0;
  /** The first and the last timestamp of each answer of this turn. Under load, two answers often come together. */
  readonly #justGiven: (readonly [bigint, bigint])[] = [];

  constructor(scheduler: Pick<SchedulerClient, 'allocateTimestamps' | 'timestampsAtOnce'>, timers: Timers) {
    this.#local = scheduler;
    this.#scheduler = timestampCallsOf(scheduler);
    this.#timers = timers;
  }

  /** A timestamp later than every one that was given out before, to whomever. */
  next(): Promise<bigint> {
    const timestamp = this.atOnce(1);
    if (timestamp !== undefined) return Promise.resolve(timestamp);
    return new Promise((resolve, reject) => {
      this.#waiting.push({ resolve, reject });
      if (this.#waiting.length === 1 && this.#requests < mostRequests) this.#askSoon();
    });
  }

  /** The first of `count` such timestamps in a row, unless the caller has to wait for them. */
  atOnce(count: number): bigint | undefined {
    const isInLine = this.#requests > 0 || this.#justGiven.length > 0 || this.#servedAtOnce === mostAtOnce;
    const answer = isInLine ? undefined : this.#local.timestampsAtOnce?.(count);
    this.#isAtHand = answer !== undefined;
    if (answer === undefined) return undefined;
    this.#servedAtOnce += 1;
    if (this.#servedAtOnce === 1) this.#timers.defer(this.#endTurn);
    return this.#firstOf(answer, count);
  }

  /** Whether the latest caller was served at once. */
  get isAtHand(): boolean {
    return this.#isAtHand;
  }

  readonly #endTurn = (): void => {
    this.#servedAtOnce = 0;
  };

  /** The first of `count` timestamps in a row, in a request of their own. */
  async range(count: number): Promise<bigint> {
    return this.#firstOf(await this.#scheduler.allocateTimestamps(count), count);
  }

  #firstOf(answer: Awaited<ReturnType<TimestampCalls['allocateTimestamps']>>, count: number): bigint {
    const first = timestampIn(answer, count);
    if (first > this.#latest) {
      this.#latest = first;
      this.#leadMs = answer.leadMs ?? 0;
    }
    return first;
  }

  /** How far a timestamp of about now is ahead of the scheduler's clock, by the latest answer. */
  leadAt(timestamp: bigint): number {
    if (this.#leadMs === 0) return 0;
    const physicalMs = msBetween(this.#latest, timestamp);
    return this.#leadMs - (durationOf(physicalMs, this.#leadMs) - physicalMs);
  }

  /** Whether a timestamp that was waited for has only just come, so that whoever was given it has waited for nothing since. */
  isJustGiven(timestamp: bigint): boolean {
    return this.#justGiven.some(([first, last]) => first <= timestamp && timestamp <= last);
  }

  /** Asks for all that gathers in this turn. */
  #askSoon(): void {
    this.#requests += 1;
    this.#timers.defer(() => void this.#ask());
  }

  async #ask(): Promise<void> {
    const waiting = this.#waiting;
    const count = waiting.length;
    this.#waiting = [];
    try {
      // The other request may have taken them along.
      if (count > 0) this.#answer(waiting, this.#firstOf(await this.#scheduler.allocateTimestamps(count), count));
    } catch (error) {
      for (const { reject } of waiting) reject(error);
    }
    this.#requests -= 1;
    if (this.#waiting.length > 0) this.#askSoon();
  }

  #answer(waiting: readonly Waiting[], first: bigint): void {
    assert(waiting !== this.#waiting, 'no caller joins a request for timestamps that was sent before its call');
    this.#noteGiven(first, first + BigInt(waiting.length - 1));
    let next = first;
    for (const { resolve } of waiting) {
      resolve(next);
      next += 1n;
    }
  }

  /** Takes in timestamps that have come in this turn. */
  #noteGiven(first: bigint, last: bigint): void {
    this.#justGiven.push([first, last]);
    this.#timers.defer(() => this.#justGiven.shift());
  }
}
