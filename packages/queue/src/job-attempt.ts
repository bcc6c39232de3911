import { invalid } from '@flotilla/collection';
import type { TimerHandle } from '@flotilla/runtime';
import { checkedMs } from './checked-job.ts';
import type { RunningJob } from './queue-calls.ts';
import { type HeldJob, idAt, occurrenceOf } from './queue-records.ts';

/** One call of a handler. */
export class JobAttempt<Value> {
  readonly held: HeldJob;
  /** 1 the first time. */
  readonly number: number;
  /** By local time. */
  readonly startMs: number;
  /** `undefined` until the value has been decoded. */
  job: RunningJob<Value> | undefined;
  postponeMs: number | undefined;
  /** Set once the attempt is known to be over its time. */
  timeout: Error | undefined;
  timer: TimerHandle | undefined;
  hasEnded = false;
  readonly #controller = new AbortController();
  readonly #refresh: (attempt: JobAttempt<Value>) => void;
  #signal: AbortSignal | undefined;

  /** `refresh` aborts the attempt if a timer that would do so is overdue. */
  constructor(held: HeldJob, startMs: number, refresh: (attempt: JobAttempt<Value>) => void) {
    this.held = held;
    this.number = (held.state.attempts ?? 0) + 1;
    this.startMs = startMs;
    this.#refresh = refresh;
  }

  /** Makes the handler's job. All members are its own, so that `{ ...job }` has them. */
  begin(value: Value): RunningJob<Value> {
    const signalOf = (): AbortSignal => this.#signalOf();
    this.job = {
      id: idAt(this.held.place),
      value,
      attempt: this.number,
      ...occurrenceOf(this.held.state),
      get signal() {
        return signalOf();
      },
      postpone: (delayMs) => {
        if (this.hasEnded && !this.#controller.signal.aborted) throw invalid("postpone: the job's handler has ended");
        this.postponeMs = checkedMs('postpone', delayMs);
      },
    };
    return this.job;
  }

  abort(reason: Error): void {
    this.#controller.abort(reason);
  }

  /**
   * Node makes a controller's signal when it is first asked for, and most handlers never ask. No timer fires while the event loop is
   * blocked, so the signal looks at the clock whenever it is read.
   */
  #signalOf(): AbortSignal {
    if (this.#signal !== undefined) return this.#signal;
    const { signal } = this.#controller;
    const refreshed = (member: keyof AbortSignal): PropertyDescriptor => ({
      configurable: true,
      get: () => {
        if (!this.hasEnded && !Reflect.get(AbortSignal.prototype, 'aborted', signal)) this.#refresh(this);
        return Reflect.get(AbortSignal.prototype, member, signal);
      },
    });
    this.#signal = Object.defineProperties(signal, {
      aborted: refreshed('aborted'),
      reason: refreshed('reason'),
      throwIfAborted: refreshed('throwIfAborted'),
    });
    return signal;
  }
}
