import { joinAbort, type Runtime, type TimerHandle } from '@flotilla/runtime';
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
  readonly slot: Slot<Call>;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
  unlisten: (() => void) | undefined;
}

/** The waiters whose deadlines are so close that they share a timer. */
interface Slot<Call> {
  readonly endMs: number;
  readonly waiters: Set<Waiter<Call>>;
  readonly timer: TimerHandle | undefined;
}

/** A wait ends up to this much after its deadline, unless thousands end together. */
const slotMs = 4;
/** After a burst that the program took seconds to make, refusing its first calls all at once would use up the time of its last ones. */
const refusalsPerTurn = 256;

/**
 * Ends the waits of calls by their deadlines and signals; the lines in which the calls stand are the caller's. In an overload most calls
 * only ever wait, so a wait has to cost far less than a call: those that end together share a timer and an error.
 */
export class WaitQueue<Call> {
  /** How many waiters stand in a line. */
  size = 0;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  /** By `endMs`. Invariant: none is empty. */
  readonly #slots = new Map<number, Slot<Call>>();
  /** The slots whose time has come. Invariant: a refusal is due unless this is empty. */
  readonly #overdue = new Line<Slot<Call>>();
  /** The calls that have come since the latest refusals. As many more are refused, so that a lasting overload leaves no backlog. */
  #arrivals = 0;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#runtime = runtime;
  }

  /** Resolves when the waiter is released. */
  join(line: Line<Waiter<Call>>, arrival: Arrival<Call>, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      const { call, deadlineMs, errors, timeoutMs } = arrival;
      const slot = this.#slotOf(deadlineMs);
      const waiter: Waiter<Call> = {
        call,
        deadlineMs,
        errors,
        timeoutMs,
        line: undefined,
        link: undefined,
        slot,
        resolve,
        reject,
        unlisten: undefined,
      };
      slot.waiters.add(waiter);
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
    for (const { waiters } of this.#slots.values())
      for (const waiter of waiters) this.#refuse(waiter, waiter.errors.closed());
  }

  #slotOf(deadlineMs: number): Slot<Call> {
    const endMs = Math.ceil(deadlineMs / slotMs) * slotMs;
    const known = this.#slots.get(endMs);
    if (known !== undefined) return known;
    const { clock, timers } = this.#runtime;
    const leftMs = Math.max(0, endMs - clock.monotonicMs());
    const timer = Number.isFinite(endMs) ? timers.after(leftMs, () => this.#expire(slot)) : undefined;
    const slot: Slot<Call> = { endMs, waiters: new Set(), timer };
    this.#slots.set(endMs, slot);
    return slot;
  }

  #expire(slot: Slot<Call>): void {
    this.#overdue.add(slot);
    if (this.#overdue.size > 1) return;
    this.#arrivals = 0;
    this.#runtime.timers.defer(() => this.#refuseOverdue());
  }

  #refuseOverdue(): void {
    const errors = new Map<number, Error>();
    let left = refusalsPerTurn + this.#arrivals;
    this.#arrivals = 0;
    for (let link = this.#overdue.oldest; link !== undefined; link = this.#overdue.oldest) {
      for (const waiter of link.item.waiters) {
        if (left === 0) {
          this.#runtime.timers.defer(() => this.#refuseOverdue());
          return;
        }
        left -= 1;
        const error = errors.get(waiter.timeoutMs) ?? timeoutOf(waiter);
        errors.set(waiter.timeoutMs, error);
        this.#refuse(waiter, error);
      }
      this.#overdue.delete(link);
    }
  }

  #refuse(waiter: Waiter<Call>, error: Error): void {
    this.#remove(waiter);
    waiter.reject(error);
  }

  #remove(waiter: Waiter<Call>): void {
    const { slot } = waiter;
    this.move(waiter, undefined);
    waiter.unlisten?.();
    if (!slot.waiters.delete(waiter) || slot.waiters.size > 0) return;
    slot.timer?.cancel();
    this.#slots.delete(slot.endMs);
  }
}

function timeoutOf({ errors, timeoutMs }: Arrival<unknown>): Error {
  const reason = "it waited for this client's earlier calls, which the database has not served in that time";
  return errors.timeout(`the call was not done within ${Math.round(timeoutMs)} ms: ${reason}`);
}
