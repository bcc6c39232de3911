import { onceAborted, type Runtime, type TimerHandle } from '@flotilla/runtime';
import { CancelledError, type ClientError, DeadlineExceededError } from './client-error.ts';

/** The options of every call of the client. */
export interface CallOptions {
  /** Gives the call up. A write that was already sent then ends with `outcomeUnknown`. */
  readonly signal?: AbortSignal | undefined;
  /** The whole time of the call, retries included, in milliseconds. */
  readonly timeoutMs?: number | undefined;
}

/** The end of a call's time: by its deadline or by its caller, whichever comes first. */
export class CallDeadline {
  readonly #controller = new AbortController();
  readonly #timer: TimerHandle;
  readonly #caller: AbortSignal | undefined;
  readonly #onCallerAbort = (): void =>
    this.end(new CancelledError('the caller gave up', { cause: this.#caller?.reason }));

  /** `sinceMs` is when the time began to run, by the monotonic clock. */
  constructor(runtime: Runtime, timeoutMs: number, caller: AbortSignal | undefined, sinceMs?: number) {
    const leftMs = sinceMs === undefined ? timeoutMs : Math.max(1, sinceMs + timeoutMs - runtime.clock.monotonicMs());
    this.#caller = caller;
    this.#timer = runtime.timers.after(leftMs, () =>
      this.end(new DeadlineExceededError(`the call was not done within ${timeoutMs} ms`)),
    );
    if (caller?.aborted === true) this.#onCallerAbort();
    else onceAborted(caller, this.#onCallerAbort);
  }

  /** Aborts at the end, with the error to tell as its reason. */
  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  /** Why the time is over; `undefined` while it is not. */
  get ended(): ClientError | undefined {
    return this.signal.aborted ? (this.signal.reason as ClientError) : undefined;
  }

  /** Must be called when the call is done. */
  dispose(): void {
    this.#timer.cancel();
    this.#caller?.removeEventListener('abort', this.#onCallerAbort);
  }

  /** Ends the time early. */
  end(reason: ClientError): void {
    if (this.signal.aborted) return;
    this.#timer.cancel();
    this.#controller.abort(reason);
  }
}
