import { Deadline, type DeadlineErrors, type Milliseconds, type Runtime } from '@flotilla/runtime';
import type { CallOptions } from './backend/coordination-backend.ts';
import { cancelledBy } from './cancellation.ts';
import { CoordinationError, TimeoutError } from './coordination-error.ts';

/** The limits of a call that may wait. */
export interface ScopeOptions {
  /** Gives the call up, which rejects with a `CancelledError`. */
  readonly signal?: AbortSignal | undefined;
  /** The longest that the call may take, 0 or more; without limit unless given. It rejects with a `TimeoutError`. */
  readonly timeoutMs?: Milliseconds | undefined;
}

/**
 * The lifetime of a call that may wait, whose signal's reason is the error that the call ends with.
 *
 * @param action For the message of the error: "acquiring a lock".
 * @param others Signals that end the call too, with their own reasons.
 */
export function callScope(
  runtime: Runtime,
  action: string,
  { signal, timeoutMs }: ScopeOptions,
  others?: readonly AbortSignal[],
): Deadline {
  const errors: DeadlineErrors<CoordinationError> = {
    timeout: (limitMs) => new TimeoutError(`${action}: not done within ${limitMs} ms`),
    // A call inside another ends with the error of the outer.
    cancelled: (reason) => (reason instanceof CoordinationError ? reason : cancelledBy(reason, action)),
  };
  return new Deadline(runtime, { signal, timeoutMs, others }, errors);
}

/** The options of a backend's call within a scope. A scope with a time limit lifts the backend's own, which may be shorter. */
export function callsWithin({ limitMs, signal }: Deadline): CallOptions & { readonly signal: AbortSignal } {
  return { signal, timeoutMs: limitMs > 0 && Number.isFinite(limitMs) ? limitMs : undefined };
}

/** The names of `ScopeOptions`. */
export const scopeOptions = { signal: true, timeoutMs: true } as const;
