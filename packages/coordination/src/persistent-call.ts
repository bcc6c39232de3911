import { backoffMs, type Runtime } from '@flotilla/runtime';
import { isPassing } from './backend/backend-error.ts';
import type { CallOptions } from './backend/coordination-backend.ts';
import { callerError } from './coordination-error.ts';

const pauseBounds = { backoffInitialMs: 50, backoffMaxMs: 1_000 };

/**
 * Retries a call while no server answers it, until it has a result or `signal` aborts. Only for idempotent calls.
 *
 * @param action The name of the action, for the message of an error.
 * @throws the signal's reason once it has aborted.
 * @throws {CoordinationError} for a permanent failure.
 */
export async function callPersistently<T>(
  runtime: Runtime,
  signal: AbortSignal,
  action: string,
  call: (options: CallOptions) => Promise<T>,
): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    signal.throwIfAborted();
    try {
      return await call({ signal });
    } catch (error) {
      signal.throwIfAborted();
      if (!isPassing(error)) throw callerError(error, action);
    }
    await runtime.timers.sleep(backoffMs(attempt, pauseBounds, runtime.random), signal);
  }
}

/** Pauses after the `conflicts`-th lost race for a key. The whole pause is random, so that the rivals spread out. */
export function pauseAfterConflict({ random, timers }: Runtime, conflicts: number, signal: AbortSignal): Promise<void> {
  return timers.sleep(backoffMs(conflicts, { backoffInitialMs: 1, backoffMaxMs: 100 }) * random.fraction(), signal);
}
