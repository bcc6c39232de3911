import {
  Backlog,
  DeadlineQueue,
  joinAbort,
  Line,
  type Link,
  type QueuedDeadline,
  type Runtime,
  type TimerHandle,
} from '@flotilla/runtime';
import { overloadedError, type UnavailableError } from '../client-error.ts';
import type { Destination } from './workload.ts';

/** Makes the errors of calls that end before they have begun. */
export interface AdmissionErrors {
  timeout(message: string): Error;
  cancelled(reason: unknown): Error;
  closed(): Error;
  /** Converts a refusal for overload. Without this the refusal is thrown as it is. */
  overloaded?(refusal: UnavailableError): Error;
}

/** A call that waits to begin. */
export interface Arrival<Call> {
  readonly call: Call;
  readonly weight: number;
  readonly timeoutMs: number;
  /** By the monotonic clock, as the deadline is. */
  readonly arrivedAtMs: number;
  readonly deadlineMs: number;
  readonly errors: AdmissionErrors;
}

/**
 * Why a call does not begin.
 *
 * - `outage`: its time is over, and the database has served none of the calls that it waited behind.
 * - `hopeless`: the calls before it take the time that it has.
 * - `shed`: overload is lasting.
 * - `maxWait`: it has waited as long as the program allows.
 */
export type WaitEnd = 'outage' | 'hopeless' | 'shed' | 'maxWait';

/** An arrival in the queue. */
export interface Waiter<Call> extends Arrival<Call> {
  line: Line<Waiter<Call>> | undefined;
  link: Link<Waiter<Call>> | undefined;
  /** The region that serves nothing, if it waits for one. That is no overload, unless a crowd shows there meanwhile. */
  stuckAt: Destination | undefined;
  deadline: QueuedDeadline<Waiter<Call>> | undefined;
  /** Why it is refused when `deadline` has come. */
  end: WaitEnd;
  /** Its link among the waiters that are to be refused. */
  overdue: Link<Waiter<Call>> | undefined;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
  unlisten: (() => void) | undefined;
}

/** Calls that were turned away one after the other, and end alike. */
interface TurnedAway extends Ending {
  calls: number;
  readonly refusal: Promise<never>;
  readonly reject: (error: unknown) => void;
}

type Ending = Pick<Waiter<unknown>, 'end' | 'errors' | 'timeoutMs'>;

/** After a burst that the program took seconds to make, refusing its first calls all at once would use up the time of its last ones. */
const refusalsPerTurn = 256;
/** Calls that were turned away are refused together after this time, so that callers who try again at once do not spin. */
const turnAwayMs = 50;

/** The settings of a `WaitQueue`. */
export interface WaitQueueOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly maxWaitMs?: number | undefined;
  /** Hears how many calls have been refused for overload. Hears 0 while calls pile up. */
  readonly onRefused?: ((calls: number) => void) | undefined;
  readonly onResize?: ((change: number) => void) | undefined;
}

/**
 * Ends the waits of calls by their limits and signals; the lines in which the calls stand are the caller's. In an overload most calls
 * only ever wait, so a wait has to cost far less than a call: all share a timer, and those that end together an error.
 *
 * No call is refused in the turn in which it was made, so a program that repeats a refused call at once leaves time for the others.
 */
export class WaitQueue<Call> {
  /** How many waiters stand in a line. */
  size = 0;
  readonly backlog = new Backlog();
  readonly #options: WaitQueueOptions;
  readonly #deadlines: DeadlineQueue<Waiter<Call>>;
  /** The waiters that are to be refused. Invariant: a refusal is due unless this is empty. */
  readonly #overdue = new Line<Waiter<Call>>();
  #isRefusalDue = false;
  /** The calls that have come since the latest refusals. As many more are refused, so that a lasting overload leaves no backlog. */
  #arrivals = 0;
  #takenAtMs = Number.NEGATIVE_INFINITY;
  /** Invariant: the timer runs unless this is empty. */
  readonly #turnedAway: TurnedAway[] = [];
  #turnAwayTimer: TimerHandle | undefined;

  constructor(options: WaitQueueOptions) {
    this.#options = options;
    this.#deadlines = new DeadlineQueue(options.runtime, (waiter) => this.#expire(waiter));
  }

  /**
   * The refusal of a call that would be shed before the `weightAhead` of it is served; `undefined` if the call should join. Nothing of such a
   * call is kept. Waiters outlive V8's young generation, and collecting those of a flood took more time than serving the others.
   */
  turnAway(
    weightAhead: number,
    weight: number,
    timeoutMs: number,
    errors: AdmissionErrors,
  ): Promise<never> | undefined {
    const { backlog } = this;
    if (backlog.timeFor(weightAhead) <= backlog.longestWaitMs(timeoutMs)) return undefined;
    backlog.arrive(weight, this.#options.runtime.clock.monotonicMs());
    backlog.leave(weight, false);
    let group = this.#turnedAway.at(-1);
    if (group?.errors !== errors || group.timeoutMs !== timeoutMs) {
      const { promise: refusal, reject } = Promise.withResolvers<never>();
      group = { end: 'shed', errors, timeoutMs, calls: 0, refusal, reject };
      this.#turnedAway.push(group);
      this.#turnAwayTimer ??= this.#options.runtime.timers.after(turnAwayMs, () => this.#refuseTurnedAway());
    }
    group.calls += 1;
    // A promise of its own, so that a caller who ignores the refusal hears of an unhandled rejection.
    return group.refusal.then();
  }

  /** Settles as the waiter does. */
  join(line: Line<Waiter<Call>>, arrival: Arrival<Call>, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      const { arrivedAtMs, call, deadlineMs, errors, timeoutMs, weight } = arrival;
      const waiter: Waiter<Call> = {
        arrivedAtMs,
        call,
        deadlineMs,
        errors,
        timeoutMs,
        weight,
        line,
        link: undefined,
        stuckAt: undefined,
        deadline: undefined,
        end: 'outage',
        overdue: undefined,
        resolve,
        reject,
        unlisten: undefined,
      };
      waiter.link = line.add(waiter);
      this.#resize(1);
      this.#arrivals += 1;
      this.backlog.arrive(weight, arrivedAtMs);
      this.#limitWait(waiter);
      if (signal !== undefined)
        waiter.unlisten = joinAbort(signal, () => this.refuse(waiter, errors.cancelled(signal.reason)));
    });
  }

  /** Moves a waiter to the end of the line behind a region's stuck requests. */
  putBehindStuck(waiter: Waiter<Call>, line: Line<Waiter<Call>>, destination: Destination): void {
    this.#leaveLine(waiter);
    waiter.stuckAt = destination;
    waiter.line = line;
    waiter.link = line.add(waiter);
    this.#resize(1);
  }

  /** Ends the wait of a call that begins. The caller has to settle it. */
  take(waiter: Waiter<Call>, nowMs: number): void {
    this.#takenAtMs = nowMs;
    this.#leaveLine(waiter, true);
    this.#remove(waiter);
  }

  refuse(waiter: Waiter<Call>, error: Error): void {
    this.#remove(waiter);
    waiter.reject(error);
  }

  /** Refuses a call soon. */
  giveUp(waiter: Waiter<Call>, end: WaitEnd): void {
    this.#leaveLine(waiter);
    if (waiter.deadline !== undefined) this.#deadlines.delete(waiter.deadline);
    const wasCrowded = waiter.stuckAt !== undefined && waiter.stuckAt.crowdedAtMs >= waiter.arrivedAtMs;
    waiter.end = end === 'outage' && wasCrowded ? 'hopeless' : end;
    waiter.overdue = this.#overdue.add(waiter);
    if (this.#isRefusalDue) return;
    this.#isRefusalDue = true;
    this.#arrivals = 0;
    this.#options.runtime.timers.defer(() => this.#refuseOverdue());
  }

  /** Refuses the calls of `lines` that are known not to begin in time, and shortens the waits of all once overload is lasting. */
  review(lines: readonly Line<Waiter<Call>>[], nowMs: number): void {
    const { backlog } = this;
    const isShorter = backlog.review(nowMs);
    if (backlog.isPilingUp) this.#options.onRefused?.(0);
    for (const line of lines) {
      for (let last = line.newest?.item; last !== undefined; last = line.newest?.item) {
        const weightAhead = line.size * Math.min(last.weight, backlog.weight / this.size);
        if (!backlog.isHopeless(weightAhead, last.deadlineMs - nowMs)) break;
        this.giveUp(last, 'hopeless');
      }
      if (isShorter) for (let link = line.oldest; link !== undefined; link = link.newer) this.#limitWait(link.item);
    }
  }

  /** Ends all waits with an error. */
  close(): void {
    this.#deadlines.close();
    this.#turnAwayTimer?.cancel();
    for (const { errors, reject } of this.#turnedAway.splice(0)) reject(errors.closed());
    for (let link = this.#overdue.oldest; link !== undefined; link = this.#overdue.oldest)
      this.refuse(link.item, link.item.errors.closed());
  }

  #limitWait(waiter: Waiter<Call>): void {
    const { arrivedAtMs, deadline, deadlineMs, timeoutMs } = waiter;
    const { maxWaitMs = Number.POSITIVE_INFINITY } = this.#options;
    const shedMs = this.backlog.longestWaitMs(timeoutMs);
    const endMs = Math.min(deadlineMs, arrivedAtMs + Math.min(shedMs, maxWaitMs));
    if (deadline !== undefined && deadline.endMs <= endMs) return;
    if (deadline !== undefined) this.#deadlines.delete(deadline);
    waiter.deadline = this.#deadlines.add(waiter, endMs);
    if (endMs < deadlineMs) waiter.end = shedMs < maxWaitMs ? 'shed' : 'maxWait';
  }

  #expire(waiter: Waiter<Call>): void {
    const wasServed = waiter.stuckAt === undefined && this.#takenAtMs > (waiter.arrivedAtMs + waiter.deadlineMs) / 2;
    this.giveUp(waiter, waiter.end === 'outage' && wasServed ? 'hopeless' : waiter.end);
  }

  #refuseTurnedAway(): void {
    this.#turnAwayTimer = undefined;
    for (const group of this.#turnedAway.splice(0)) {
      this.#options.onRefused?.(group.calls);
      group.reject(this.#errorOf(group));
    }
  }

  #refuseOverdue(): void {
    let latest: { readonly waiter: Waiter<Call>; readonly error: Error } | undefined;
    let overloaded = 0;
    for (let left = refusalsPerTurn + this.#arrivals; left > 0 && this.#overdue.oldest !== undefined; left -= 1) {
      const waiter = this.#overdue.oldest.item;
      if (latest === undefined || !endAlike(latest.waiter, waiter)) latest = { waiter, error: this.#errorOf(waiter) };
      if (waiter.end !== 'outage') overloaded += 1;
      this.refuse(waiter, latest.error);
    }
    if (overloaded > 0) this.#options.onRefused?.(overloaded);
    this.#arrivals = 0;
    this.#isRefusalDue = this.#overdue.size > 0;
    if (this.#isRefusalDue) this.#options.runtime.timers.defer(() => this.#refuseOverdue());
  }

  #errorOf({ end, errors, timeoutMs }: Ending): Error {
    const late = `the call was not done within ${Math.round(timeoutMs)} ms`;
    if (end === 'outage')
      return errors.timeout(
        `${late}: it waited for this client's earlier calls, which the database has not served in that time`,
      );
    const reason = {
      hopeless: `this client's earlier calls leave the call too little of its ${Math.round(timeoutMs)} ms`,
      shed: 'calls keep arriving faster than they can be served',
      maxWait: `the call did not get its turn within maxWaitMs, which is ${this.#options.maxWaitMs} ms`,
    }[end];
    const refusal = overloadedError(reason, this.backlog.retryAfterMs);
    return errors.overloaded?.(refusal) ?? refusal;
  }

  #leaveLine(waiter: Waiter<Call>, hasBegun = false): void {
    if (waiter.link === undefined) return;
    waiter.line?.delete(waiter.link);
    waiter.line = undefined;
    waiter.link = undefined;
    this.#resize(-1);
    if (waiter.stuckAt === undefined) this.backlog.leave(waiter.weight, hasBegun);
  }

  #resize(change: number): void {
    this.size += change;
    this.#options.onResize?.(change);
  }

  #remove(waiter: Waiter<Call>): void {
    this.#leaveLine(waiter);
    waiter.unlisten?.();
    if (waiter.deadline !== undefined) this.#deadlines.delete(waiter.deadline);
    if (waiter.overdue !== undefined) this.#overdue.delete(waiter.overdue);
    waiter.overdue = undefined;
  }
}

function endAlike(one: Ending, other: Ending): boolean {
  return one.end === other.end && one.timeoutMs === other.timeoutMs && one.errors === other.errors;
}
