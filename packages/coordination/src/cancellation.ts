import { onceAborted } from '@flotilla/runtime';
import { CancelledError } from './coordination-error.ts';

/** The error of a call whose caller's signal aborted, with the signal's reason as its cause. */
export function cancelledBy(signal: AbortSignal, action: string): CancelledError {
  return new CancelledError(`${action}: the caller's signal aborted`, { cause: signal.reason });
}

/**
 * Ends a call whose caller's signal has aborted before it did anything.
 *
 * @throws {CancelledError} when it has.
 */
export function throwIfCancelled(signal: AbortSignal | undefined, action: string): void {
  if (signal?.aborted === true) throw cancelledBy(signal, action);
}

/**
 * Settles like `promise`, or rejects with `error()` as soon as `signal` aborts; the outcome of `promise` is then ignored. Leaves no
 * listener on the signal.
 */
export async function unlessAborted<T>(
  promise: Promise<T>,
  signal: AbortSignal | undefined,
  error: () => unknown,
): Promise<T> {
  if (signal === undefined) return promise;
  let onAbort = (): void => {};
  const aborted = new Promise<never>((_, reject) => {
    onAbort = () => reject(error());
    if (signal.aborted) onAbort();
    else onceAborted(signal, onAbort);
  });
  try {
    return await Promise.race([promise, aborted]);
  } finally {
    signal.removeEventListener('abort', onAbort);
    promise.catch(() => {});
  }
}
