import { type CallOptions, during, overloadedError } from '@flotilla/client';
import type { Admission, RegionCallOptions } from '@flotilla/client/routing';
import { Deadline, type DeadlineErrors, type Runtime, retryPolicies } from '@flotilla/runtime';
import { isSchedulerError } from '@flotilla/scheduler-client';
import type { TransactionConfig } from '../input/config.ts';
import { TransactionError, toTransactionError } from '../input/transaction-error.ts';
import type { TimestampSource } from './timestamp-source.ts';

interface TimeDependencies {
  readonly config: Pick<TransactionConfig, 'timeoutMs'>;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  /** Counts the call's questions to the scheduler as work. */
  readonly requests?: { readonly admission: Admission };
}

/** The time that a request is expected to need at the end of a wait. */
const lastRequestMs = 50;

/** A call that has waited for admission for this part of its time, and then runs out of time, has failed of overload. */
const decisiveWaitShare = 0.25;
const codesOfLateness: readonly string[] = ['conflict', 'lockTimeout', 'unavailable'];
const retryAfterLateMs = 1_000;

const notDone = (limitMs: number): string => `the call was not done within ${Math.round(limitMs)} ms`;

const errors: DeadlineErrors<TransactionError> = {
  timeout: (limitMs) => new TransactionError('unavailable', notDone(limitMs)),
  cancelled: (cause) => new TransactionError('cancelled', 'the caller gave up', { cause }),
};

/** The deadline of a call, which all its requests and waits share. It needs no disposal, because nothing reads its `signal`. */
export class CallTime extends Deadline<TransactionError> {
  /** Whether the caller has chosen the time. Only the default time begins anew with the parts of a long call. */
  readonly isGiven: boolean;
  /** The options of the call's requests. */
  readonly options: RegionCallOptions;
  readonly #deps: TimeDependencies;
  readonly #limits: CallOptions;
  readonly #waitMs: number;
  #met: Set<bigint> | undefined;
  #obstacle: (() => TransactionError) | undefined;

  /** `waitMs` limits the wait for locks alone. A `timeoutMs` of 0 waits for no lock, and leaves the requests the default time. */
  constructor(
    deps: TimeDependencies,
    limits: CallOptions = {},
    waitMs?: number,
    startMs = deps.runtime.clock.monotonicMs(),
  ) {
    const { signal, timeoutMs: givenMs } = limits;
    const timeoutMs = Math.max(givenMs || deps.config.timeoutMs, waitMs ?? 0);
    super(deps.runtime, { signal, startMs, timeoutMs }, errors);
    this.isGiven = Boolean(givenMs);
    this.options = { signal, timeoutMs, sinceMs: startMs };
    this.#deps = deps;
    this.#limits = limits;
    this.#waitMs = waitMs ?? givenMs ?? timeoutMs;
  }

  /** How much longer the call may wait for other transactions. */
  get waitLeftMs(): number {
    return Math.max(0, this.#waitMs - this.spentMs);
  }

  /** Whether a request that is sent now would be cut off by the deadline. */
  get isTooLateToAsk(): boolean {
    return this.remainingMs <= Math.min(lastRequestMs, this.limitMs / 10);
  }

  /** The time for the next part of a call that may be long: the rest of a given time, or the whole default time. */
  renewed(): CallTime {
    return this.isGiven ? this : new CallTime(this.#deps, this.#limits);
  }

  /** The same deadline, with at most `waitMs` from now on for locks. */
  waitingFor(waitMs: number): CallTime {
    return new CallTime(this.#deps, this.#limits, Math.min(this.limitMs, this.spentMs + waitMs), this.options.sinceMs);
  }

  /** Notes that another transaction is in the way; returns whether this is the first time in this call. */
  meetsFirst(other: bigint): boolean {
    this.#met ??= new Set();
    if (this.#met.has(other)) return false;
    this.#met.add(other);
    return true;
  }

  /** @throws {TransactionError} with code `cancelled` once the caller has given up. */
  throwIfCancelled(): void {
    const { signal } = this.options;
    if (signal?.aborted === true) throw errors.cancelled?.(signal.reason);
  }

  /**
   * Waits for work that goes on without this call, such as a request that callers share. The work is begun again while the scheduler
   * cannot answer, because the scheduler's client has shorter limits of its own.
   *
   * @param what Completes "it waited for" in the error.
   */
  waitFor<T>(what: string, work: () => Promise<T>): Promise<T> {
    return this.#wait(what, work);
  }

  /** As `waitFor`, for a question to the scheduler that every call of a burst may have. Admission counts the wait as a request. */
  askScheduler<T>(what: string, work: () => Promise<T>): Promise<T> {
    return during('scheduler', this.#wait(what, work, 'lookups'));
  }

  /** A timestamp that is later than this moment. */
  timestamp(source: TimestampSource): Promise<bigint> {
    const timestamp = this.ended === undefined ? source.atOnce(1) : undefined;
    if (timestamp !== undefined) return Promise.resolve(timestamp);
    return during(
      'scheduler',
      this.#wait('a timestamp from the scheduler', () => source.next(), 'timestamps'),
    );
  }

  /** The error for a time that has ended for the given reason. */
  late(reason: string, cause?: Error): TransactionError {
    const text = `${notDone(this.limitMs)}: ${reason}${cause === undefined ? '' : ` (${cause.message})`}`;
    return new TransactionError('unavailable', text, { cause });
  }

  /** Notes that a lock or a conflict has held the call up until now. In the first half of the time that does not explain a timeout. */
  heldUpBy(obstacle: () => TransactionError): void {
    if (this.spentMs >= this.limitMs / 2) this.#obstacle = obstacle;
  }

  /** The caller's error for a failure. Whichever request the deadline has cut off, the error tells what has used the time up. */
  explain(cause: unknown): TransactionError {
    const error = toTransactionError(cause);
    const isTimeout = error.code === 'unavailable' && error.reason === undefined;
    return isTimeout && this.#obstacle !== undefined ? this.named(this.#obstacle()) : error;
  }

  /**
   * The error of a whole call, which has waited for admission for `waitedMs`. On a database with time for it, a call that has run out of
   * time could have outwaited its lock, or run again after its conflict. So overload is the reason if the call has lost much of its time in
   * that wait, or if other calls were refused meanwhile.
   */
  explainFailure(error: unknown, waitedMs: number): unknown {
    const admission = this.#deps.requests?.admission;
    if (!(error instanceof TransactionError && codesOfLateness.includes(error.code)) || error.reason !== undefined)
      return error;
    const isOverloaded =
      waitedMs >= decisiveWaitShare * this.limitMs || admission?.hasRefusedSince(this.options.sinceMs ?? 0) === true;
    if (!isOverloaded || !this.isTooLateToAsk) return error;
    admission?.noteRefused(1, false);
    const refusal = overloadedError(`the call has run out of time (${error.message})`, retryAfterLateMs, {
      cause: error,
    });
    return Object.assign(toTransactionError(refusal), { attempts: error.attempts });
  }

  /** Names the time in an error's message, if the time is over. */
  named(error: TransactionError): TransactionError {
    const text = notDone(this.limitMs);
    if (this.isTooLateToAsk && !error.message.includes(text)) error.message += `; ${text}`;
    return error;
  }

  #wait<T>(what: string, work: () => Promise<T>, destination?: 'lookups' | 'timestamps'): Promise<T> {
    return new Promise((resolve, reject) => {
      const workload = this.#deps.requests?.admission.workload;
      const request = destination && workload?.begin(workload[destination]);
      const endRequest = (isServed: boolean): void => {
        if (request !== undefined && request.state !== 'ended') workload?.end(request, isServed);
      };
      let failure: Error | undefined;
      const giveUp = (end: TransactionError): void => {
        endRequest(false);
        reject(end.code === 'cancelled' ? end : this.late(`it waited for ${what}`, failure));
      };
      // A timer would let quick work succeed after the deadline, again and again.
      if (this.ended !== undefined) giveUp(this.ended);
      const leave = this.onEnd(giveUp);
      const succeed = (result: T): void => {
        leave();
        endRequest(true);
        resolve(result);
      };
      const fail = (error: unknown): void => {
        if (isSchedulerError(error, 'unavailable') || isSchedulerError(error, 'notBootstrapped')) {
          failure = error as Error;
          this.#deps.runtime.timers.after(
            retryPolicies.change.backoffMaxMs,
            () => this.ended ?? work().then(succeed, fail),
          );
          return;
        }
        leave();
        endRequest(false);
        reject(error);
      };
      work().then(succeed, fail);
    });
  }
}
