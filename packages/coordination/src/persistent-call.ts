import type { Runtime } from '@flotilla/runtime';
import { BackendError } from './backend/backend-error.ts';
import type { CallOptions } from './backend/coordination-backend.ts';
import { coordinationErrorOf } from './coordination-error.ts';

const firstWaitMs = 50;
const longestWaitMs = 1_000;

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
  for (let waitMs = firstWaitMs; ; waitMs = Math.min(longestWaitMs, waitMs * 2)) {
    signal.throwIfAborted();
    try {
      return await call({ signal });
    } catch (error) {
      signal.throwIfAborted();
      if (!(error instanceof BackendError)) throw error;
      if (!isPassing(error)) throw coordinationErrorOf(error, action);
    }
    await runtime.timers.sleep(waitMs * (1 - runtime.random.fraction() / 2), signal);
  }
}

/** Whether a failure is temporary, and the attempt is not known to have had an effect. */
function isPassing({ code }: BackendError): boolean {
  return code === 'unavailable' || code === 'timeout' || code === 'outcomeUnknown';
}
