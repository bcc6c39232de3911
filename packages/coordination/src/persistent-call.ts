import { backoffMs, type Runtime, retry, retryPolicies } from '@flotilla/runtime';
import { isPassing } from './backend/backend-error.ts';
import type { CallOptions } from './backend/coordination-backend.ts';
import { callerError } from './coordination-error.ts';

/**
 * Retries a call while no server answers it, until it has a result or `signal` aborts. Only for idempotent calls.
 *
 * @param action The name of the action, for the message of an error.
 * @throws the signal's reason once it has aborted.
 * @throws {CoordinationError} for a permanent failure.
 */
export function callPersistently<T>(
  runtime: Runtime,
  signal: AbortSignal,
  action: string,
  call: (options: CallOptions) => Promise<T>,
): Promise<T> {
  const mayRetry = (error: unknown): boolean => {
    signal.throwIfAborted();
    if (!isPassing(error)) throw callerError(error, action);
    return true;
  };
  return retry(runtime, { policy: retryPolicies.call, signal, mayRetry }, () => call({ signal }));
}

/** Pauses after the `conflicts`-th lost race for a key. The whole pause is random, so that the rivals spread out. */
export function pauseAfterConflict({ random, timers }: Runtime, conflicts: number, signal: AbortSignal): Promise<void> {
  return timers.sleep(backoffMs(conflicts, { backoffInitialMs: 1, backoffMaxMs: 100 }) * random.fraction(), signal);
}
