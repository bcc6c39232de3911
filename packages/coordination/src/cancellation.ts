import { untilAborted } from '@flotilla/runtime';
import { CancelledError } from './coordination-error.ts';

/** The error of a call whose caller's signal aborted, with the signal's reason as its cause. */
export function cancelledBy(reason: unknown, action: string): CancelledError {
  return new CancelledError(`${action}: the caller's signal aborted`, { cause: reason });
}

/**
 * Ends a call whose caller's signal has aborted before it did anything.
 *
 * @throws {CancelledError} when it has.
 */
export function throwIfCancelled(signal: AbortSignal | undefined, action: string): void {
  if (signal?.aborted === true) throw cancelledBy(signal.reason, action);
}

/**
 * Waits for `promise` until the caller's signal aborts.
 *
 * @throws {CancelledError} when it does.
 */
export function unlessCancelled<T>(promise: Promise<T>, signal: AbortSignal | undefined, action: string): Promise<T> {
  return untilAborted(promise, signal, (reason) => cancelledBy(reason, action));
}
