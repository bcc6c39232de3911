// A database that is given more calls than it can carry would advance all of them in step, until they meet their deadlines together and
// none has finished. So a client lets only a limited weight of calls wait for the database. Further calls wait here, the oldest first,
// and those that could no longer finish never begin.
//
// Invariants:
// - A call waits only before it begins, so a call that fails here has had no effect.
// - A call that has begun never waits here again, and neither does the client's own work: rollbacks, heartbeats, the rounds of workers.
// - While a call waits, a tick is due. So the wait ends even if no running call does.
import type { Runtime, TimerHandle } from '@flotilla/runtime';
import type { RegionCallOptions } from '../region-request.ts';
import { AdmissionLimit } from './admission-limit.ts';
import { AdmittedCall, type CallAccount, isNestedCall } from './admitted-call.ts';
import { RunningCalls } from './running-calls.ts';
import { type AdmissionErrors, type Arrival, WaitQueue } from './wait-queue.ts';

/** The settings of an `Admission`. */
export interface AdmissionOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  /** The initial limit, in calls on single keys. */
  readonly callsAtOnce: number;
  /** The timeout of a call that has none of its own. */
  readonly timeoutMs: number;
  /** Hears of each call that has to wait. */
  readonly onCallWaits?: (() => void) | undefined;
}

/** A `Round` that has not ended. */
interface OpenRound {
  readonly startMs: number;
  /** The round ends when this weight has finished. */
  readonly quota: number;
  finishedWeight: number;
  /** The finished calls that had waited, and the sum of their durations. */
  timedCalls: number;
  timedMs: number;
  timeoutMs: number;
  wasCrowded: boolean;
}

const tickMs = 250;

/** Admits the calls of one client. */
export class Admission {
  readonly #options: AdmissionOptions;
  readonly #limit: AdmissionLimit;
  readonly #running = new RunningCalls();
  readonly #queue: WaitQueue<AdmittedCall>;
  readonly #account: CallAccount;
  #round: OpenRound | undefined;
  /** The timeout of the call that has joined the queue last, and when its time began to run. */
  #latestTimeoutMs = 0;
  #latestSinceMs = 0;
  #tick: TimerHandle | undefined;
  #hasQueuedSinceTick = false;
  #isTurnDue = false;
  #isClosed = false;

  constructor(options: AdmissionOptions) {
    this.#options = options;
    this.#limit = new AdmissionLimit(options.callsAtOnce);
    this.#queue = new WaitQueue(options.runtime);
    this.#account = {
      isCrowded: () => this.isCrowded,
      add: (weight) => this.#running.add(weight),
      remove: (cohort, weight) => {
        this.#running.remove(cohort, weight);
        if (!this.#queue.isEmpty) this.#admitSoon();
      },
    };
  }

  /** Whether calls wait to begin. */
  get isCrowded(): boolean {
    return !this.#queue.isEmpty;
  }

  /** Whether a call would begin at once. */
  get hasRoom(): boolean {
    return this.#queue.isEmpty && this.#running.weight < this.#limit.weight;
  }

  /** Runs a call when there is room for it, which is mostly at once. Rejects with one of `errors` if the call ends before that. */
  run<Result>(
    weight: number,
    limits: RegionCallOptions | undefined,
    errors: AdmissionErrors,
    work: (call: AdmittedCall) => Promise<Result>,
  ): Promise<Result> {
    const call = new AdmittedCall(this.#account, weight);
    const arrival = this.hasRoom ? undefined : this.#arrivalOf(call, limits, errors);
    if (arrival === undefined) {
      call.beginStep();
      return this.#perform(call, work, weight);
    }
    // A round is to take as long as whole calls do, so a nested call is part of its caller.
    const finishedWeight = arrival.isUrgent ? 0 : weight;
    const admitted = this.#queue.join(arrival);
    this.#options.onCallWaits?.();
    this.#latestTimeoutMs = arrival.timeoutMs;
    this.#latestSinceMs = call.sinceMs ?? 0;
    this.#hasQueuedSinceTick = true;
    this.#tickSoon();
    this.#admitSoon();
    return admitted.then(() => this.#perform(call, work, finishedWeight));
  }

  /** Ends the waits. Later calls do not wait, so that their client refuses them. */
  close(): void {
    this.#isClosed = true;
    this.#tick?.cancel();
    this.#queue.close();
  }

  /** `undefined` for a call that is not to wait: its client will refuse it, or it asks for one attempt at once. */
  #arrivalOf(
    call: AdmittedCall,
    limits: RegionCallOptions | undefined,
    errors: AdmissionErrors,
  ): Arrival<AdmittedCall> | undefined {
    const { signal, sinceMs, timeoutMs = this.#options.timeoutMs } = limits ?? {};
    if (this.#isClosed || typeof timeoutMs !== 'number' || !(timeoutMs > 0)) return undefined;
    if (signal !== undefined && (!(signal instanceof AbortSignal) || signal.aborted)) return undefined;
    call.sinceMs = sinceMs ?? this.#options.runtime.clock.monotonicMs();
    return { call, timeoutMs, deadlineMs: call.sinceMs + timeoutMs, signal, errors, isUrgent: isNestedCall() };
  }

  #perform<Result>(
    call: AdmittedCall,
    work: (call: AdmittedCall) => Promise<Result>,
    finishedWeight: number,
  ): Promise<Result> {
    let result: Promise<Result>;
    try {
      result = work(call);
    } catch (error) {
      result = Promise.reject(error);
    }
    return result.then(
      (value) => {
        this.#finish(call, finishedWeight);
        return value;
      },
      (error: unknown) => {
        this.#finish(call, finishedWeight);
        throw error;
      },
    );
  }

  #finish(call: AdmittedCall, finishedWeight: number): void {
    call.endStep();
    const round = this.#round;
    if (round === undefined || finishedWeight === 0) return;
    const nowMs = this.#options.runtime.clock.monotonicMs();
    round.finishedWeight += finishedWeight;
    if (call.admittedAtMs !== undefined) {
      round.timedCalls += 1;
      round.timedMs += nowMs - call.admittedAtMs;
    }
    if (round.finishedWeight < round.quota) return;
    this.#round = undefined;
    const durationMs = round.timedMs / Math.max(1, round.timedCalls);
    this.#limit.adjust({ ...round, durationMs, elapsedMs: nowMs - round.startMs, isOverrun: this.#queue.isOverrun });
    if (!this.#queue.isEmpty) this.#admitSoon();
  }

  /** Waits for the end of the turn, by which the running calls have taken their next steps, and lets the new calls share requests. */
  #admitSoon(): void {
    if (this.#isTurnDue) return;
    this.#isTurnDue = true;
    this.#options.runtime.timers.defer(() => {
      this.#isTurnDue = false;
      this.#admit();
    });
  }

  #admit(): void {
    const limit = this.#limit;
    const nowMs = this.#options.runtime.clock.monotonicMs();
    this.#round ??= {
      startMs: nowMs,
      quota: Math.max(limit.weight, this.#running.weight),
      finishedWeight: 0,
      timedCalls: 0,
      timedMs: 0,
      timeoutMs: this.#latestTimeoutMs,
      wasCrowded: true,
    };
    const round = this.#round;
    const taper = limit.taperFor(this.#latestTimeoutMs - (nowMs - this.#latestSinceMs), this.#latestTimeoutMs);
    // The caller of a nested call has begun, and what it has done would be lost.
    const canFinish = ({ deadlineMs, isUrgent, timeoutMs }: Arrival<AdmittedCall>): boolean =>
      deadlineMs - nowMs > (isUrgent ? 0 : this.#neededMs(timeoutMs, nowMs, taper));
    while (this.#running.weight < taper * limit.weight) {
      const arrival = this.#queue.take(canFinish);
      if (arrival === undefined) {
        round.wasCrowded = false;
        return;
      }
      round.timeoutMs = Math.max(round.timeoutMs, arrival.timeoutMs);
      arrival.call.admittedAtMs = nowMs;
      arrival.call.beginStep();
    }
  }

  /**
   * The time that a call must have left to begin. In a queue that is overrun the oldest call always has just that time, and a pause
   * of the garbage collector would fail all that run. There are enough younger calls then, so a call needs half of what the newest has.
   */
  #neededMs(timeoutMs: number, nowMs: number, taper: number): number {
    const neededMs = this.#limit.neededMs(timeoutMs, taper);
    if (!this.#queue.isOverrun || !Number.isFinite(timeoutMs)) return neededMs;
    return Math.max(neededMs, (timeoutMs - (nowMs - this.#latestSinceMs)) / 2);
  }

  #tickSoon(): void {
    if (this.#tick !== undefined) return;
    this.#tick = this.#options.runtime.timers.after(tickMs, () => {
      this.#tick = undefined;
      const peakWeight = this.#running.tick();
      const isCrowded = this.#hasQueuedSinceTick;
      this.#hasQueuedSinceTick = !this.#queue.isEmpty;
      if (!this.#queue.isEmpty) this.#admit();
      if (!isCrowded) {
        this.#round = undefined;
        this.#limit.relax(peakWeight);
      }
      if (isCrowded || this.#limit.isRaised) this.#tickSoon();
    });
    // The calls that run keep the process alive.
    this.#tick.keepAlive?.(false);
  }
}
