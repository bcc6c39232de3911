import { DeadlineQueue, joinAbort, type QueuedDeadline, type Runtime } from '@flotilla/runtime';
import { Line, type Link } from './line.ts';

/** Makes the errors of calls that end before they have begun. */
export interface AdmissionErrors {
  timeout(message: string): Error;
  cancelled(reason: unknown): Error;
  closed(): Error;
}

/** A call that waits to begin. */
export interface Arrival<Call> {
  readonly call: Call;
  readonly timeoutMs: number;
  /** By the monotonic clock. */
  readonly deadlineMs: number;
  readonly errors: AdmissionErrors;
}

/** An arrival in the queue. */
export interface Waiter<Call> extends Arrival<Call> {
  /** `undefined` for a call that can no longer finish, and is left to its deadline. */
  line: Line<Waiter<Call>> | undefined;
  link: Link<Waiter<Call>> | undefined;
  deadline: QueuedDeadline<Waiter<Call>> | undefined;
  /** Its link among the waiters whose time is over. */
  overdue: Link<Waiter<Call>> | undefined;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
  unlisten: (() => void) | undefined;
}

/** After a burst that the program took seconds to make, refusing its first calls all at once would use up the time of its last ones. */
const refusalsPerTurn = 256;

/**
 * Ends the waits of calls by their deadlines and signals; the lines in which the calls stand are the caller's. In an overload most calls
 * only ever wait, so a wait has to cost far less than a call: all share a timer, and those that end together an error.
 */
export class WaitQueue<Call> {
  /** How many waiters stand in a line. */
  size = 0;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #deadlines: DeadlineQueue<Waiter<Call>>;
  /** The waiters whose time is over. Invariant: a refusal is due unless this is empty. */
  readonly #overdue = new Line<Waiter<Call>>();
  #isRefusalDue = false;
  /** The calls that have come since the latest refusals. As many more are refused, so that a lasting overload leaves no backlog. */
  #arrivals = 0;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#runtime = runtime;
    this.#deadlines = new DeadlineQueue(runtime, (waiter) => this.#expire(waiter));
  }

  /** Resolves when the waiter is released. */
  join(line: Line<Waiter<Call>>, arrival: Arrival<Call>, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      const { call, deadlineMs, errors, timeoutMs } = arrival;
      const waiter: Waiter<Call> = {
        call,
        deadlineMs,
        errors,
        timeoutMs,
        line: undefined,
        link: undefined,
        deadline: undefined,
        overdue: undefined,
        resolve,
        reject,
        unlisten: undefined,
      };
      waiter.deadline = this.#deadlines.add(waiter, deadlineMs);
      this.#arrivals += 1;
      this.move(waiter, line);
      if (signal !== undefined)
        waiter.unlisten = joinAbort(signal, () => this.#refuse(waiter, errors.cancelled(signal.reason)));
    });
  }

  /** Takes a waiter out of its line, and puts it at the end of `line` if that is given. */
  move(waiter: Waiter<Call>, line: Line<Waiter<Call>> | undefined): void {
    if (waiter.link !== undefined) waiter.line?.delete(waiter.link);
    this.size += Number(line !== undefined) - Number(waiter.line !== undefined);
    waiter.line = line;
    waiter.link = line?.add(waiter);
  }

  /** Lets a call begin. */
  release(waiter: Waiter<Call>): void {
    this.#remove(waiter);
    waiter.resolve();
  }

  /** Ends all waits with an error. */
  close(): void {
    this.#deadlines.close();
    for (let link = this.#overdue.oldest; link !== undefined; link = this.#overdue.oldest)
      this.#refuse(link.item, link.item.errors.closed());
  }

  #expire(waiter: Waiter<Call>): void {
    waiter.overdue = this.#overdue.add(waiter);
    if (this.#isRefusalDue) return;
    this.#isRefusalDue = true;
    this.#arrivals = 0;
    this.#runtime.timers.defer(() => this.#refuseOverdue());
  }

  #refuseOverdue(): void {
    const errors = new Map<number, Error>();
    for (let left = refusalsPerTurn + this.#arrivals; left > 0 && this.#overdue.oldest !== undefined; left -= 1) {
      const waiter = this.#overdue.oldest.item;
      const error = errors.get(waiter.timeoutMs) ?? timeoutOf(waiter);
      errors.set(waiter.timeoutMs, error);
      this.#refuse(waiter, error);
    }
    this.#arrivals = 0;
    this.#isRefusalDue = this.#overdue.size > 0;
    if (this.#isRefusalDue) this.#runtime.timers.defer(() => this.#refuseOverdue());
  }

  #refuse(waiter: Waiter<Call>, error: Error): void {
    this.#remove(waiter);
    waiter.reject(error);
  }

  #remove(waiter: Waiter<Call>): void {
    this.move(waiter, undefined);
    waiter.unlisten?.();
    if (waiter.deadline !== undefined) this.#deadlines.delete(waiter.deadline);
    if (waiter.overdue !== undefined) this.#overdue.delete(waiter.overdue);
    waiter.overdue = undefined;
  }
}

function timeoutOf({ errors, timeoutMs }: Arrival<unknown>): Error {
  const reason = "it waited for this client's earlier calls, which the database has not served in that time";
  return errors.timeout(`the call was not done within ${Math.round(timeoutMs)} ms: ${reason}`);
}
