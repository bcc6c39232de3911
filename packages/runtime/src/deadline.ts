import { whenAborted } from './once-aborted.ts';
import type { Runtime } from './runtime.ts';

/** What has ended a {@link Deadline}: its time limit, its caller's signal, or else another signal or `end`. */
export type DeadlineEnd = 'timeout' | 'cancelled' | 'other';

/** Makes the errors with which a package's calls end. */
export interface DeadlineErrors<Reason> {
  /** `limitMs` is the whole time that the call had. */
  timeout(limitMs: number): Reason;
  /** `reason` is that of the caller's signal, and is the call's error itself without this function. */
  cancelled?(reason: unknown): Reason;
}

/** What ends a {@link Deadline}. */
export interface DeadlineLimits {
  /** The whole time of the call; without limit unless given. */
  readonly timeoutMs?: number | undefined;
  /** The monotonic time from which `timeoutMs` counts; now unless given. */
  readonly startMs?: number | undefined;
  /** The caller's signal. */
  readonly signal?: AbortSignal | undefined;
  /** Further signals that end the call, with their own reasons. */
  readonly others?: readonly (AbortSignal | undefined)[] | undefined;
}

const plainErrors: DeadlineErrors<unknown> = {
  timeout: (limitMs) => new DOMException(`not done within ${limitMs} ms`, 'TimeoutError'),
};

/**
 * The end of a call: by its time limit, by its caller's signal, by another signal or by `end`, whichever comes first.
 *
 * A deadline has no timer, controller or listener until `signal` is read. From then on it must be disposed of when the call is done.
 * Unlike `AbortSignal.any`, it then leaves nothing behind on signals that live long.
 */
export class Deadline<Reason = unknown> implements Disposable {
  /** The whole time of the call; `Infinity` if it has no limit. */
  readonly limitMs: number;
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #limits: DeadlineLimits;
  readonly #errors: DeadlineErrors<Reason>;
  readonly #startMs: number;
  #end: { readonly by: DeadlineEnd; readonly reason: Reason } | undefined;
  #controller: AbortController | undefined;
  #listeners: Set<(reason: Reason) => void> | undefined;
  #releases: (() => void)[] | undefined;
  #isDisposed = false;

  /** Without `errors`, the time limit ends the call with a `TimeoutError` as that of `AbortSignal.timeout`. */
  constructor(
    runtime: Pick<Runtime, 'clock' | 'timers'>,
    limits: DeadlineLimits,
    errors = plainErrors as DeadlineErrors<Reason>,
  ) {
    this.limitMs = limits.timeoutMs ?? Number.POSITIVE_INFINITY;
    this.#runtime = runtime;
    this.#limits = limits;
    this.#errors = errors;
    this.#startMs = limits.startMs ?? runtime.clock.monotonicMs();
  }

  get spentMs(): number {
    return this.#runtime.clock.monotonicMs() - this.#startMs;
  }

  get remainingMs(): number {
    return Math.max(0, this.limitMs - this.spentMs);
  }

  /** Aborts at the end, with the call's error as its reason. The time limit acts through a timer, so a limit of 0 lets work begin. */
  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      if (this.#end !== undefined) this.#controller.abort(this.#end.reason);
      else this.#arm();
    }
    return this.#controller.signal;
  }

  /** The call's error; `undefined` while the call may go on. */
  get ended(): Reason | undefined {
    this.#poll();
    return this.#end?.reason;
  }

  get endedBy(): DeadlineEnd | undefined {
    this.#poll();
    return this.#end?.by;
  }

  /**
   * Calls `listener` at the end, at once if that has passed. The returned function removes the listener, and the last removal takes the
   * timer away. This costs much less than `signal`, and needs no disposal.
   */
  onEnd(listener: (reason: Reason) => void): () => void {
    this.#arm();
    this.#listeners ??= new Set();
    if (this.#end === undefined) this.#listeners.add(listener);
    else listener(this.#end.reason);
    return () => {
      this.#listeners?.delete(listener);
      if (this.#listeners?.size === 0 && this.#controller === undefined) this.#disarm();
    };
  }

  /** Ends the call now, unless it has ended; without a reason, as if its caller had given up. */
  end(reason: Reason = this.#cancelled(new DOMException('the call was ended', 'AbortError'))): void {
    this.#finish('other', reason);
  }

  /** Takes the timer and the listeners away. Only `end` ends the deadline afterwards. */
  dispose(): void {
    this.#isDisposed = true;
    this.#disarm();
  }

  [Symbol.dispose](): void {
    this.dispose();
  }

  /** Does the work of the timer and the listeners while there are none. */
  #poll(): void {
    if (this.#controller !== undefined || this.#isDisposed) return;
    this.#checkSignals();
    if (!this.#isDisposed && this.remainingMs === 0) this.#timeOut();
  }

  #arm(): void {
    if (this.#isDisposed || this.#releases !== undefined) return;
    this.#checkSignals();
    if (this.#end !== undefined) return;
    const { signal, others = [] } = this.#limits;
    this.#releases = [signal, ...others].map((source) => whenAborted(source, () => this.#checkSignals()));
    if (!Number.isFinite(this.limitMs)) return;
    const timer = this.#runtime.timers.after(this.remainingMs, () => this.#timeOut());
    this.#releases.push(() => timer.cancel());
  }

  #disarm(): void {
    if (this.#releases !== undefined) for (const release of this.#releases) release();
    this.#releases = undefined;
  }

  #checkSignals(): void {
    const { signal, others } = this.#limits;
    if (signal?.aborted === true) this.#finish('cancelled', this.#cancelled(signal.reason));
    const other = others?.find((source) => source?.aborted);
    if (other !== undefined) this.#finish('other', other.reason);
  }

  #cancelled(reason: unknown): Reason {
    return this.#errors.cancelled?.(reason) ?? (reason as Reason);
  }

  #timeOut(): void {
    this.#finish('timeout', this.#errors.timeout(this.limitMs));
  }

  #finish(by: DeadlineEnd, reason: Reason): void {
    if (this.#end !== undefined) return;
    this.#end = { by, reason };
    this.dispose();
    this.#controller?.abort(reason);
    for (const listener of this.#listeners ?? []) listener(reason);
  }
}
