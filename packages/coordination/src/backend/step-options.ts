import type { Clock } from '@flotilla/runtime';
import { BackendError } from './backend-error.ts';
import type { CallOptions } from './coordination-backend.ts';

/** The options of one step of a call. */
export interface StepOptions extends CallOptions {
  /** The time of the whole call, which errors name. `timeoutMs` is what is left of that time. */
  readonly wholeMs?: number | undefined;
}

/**
 * Lets the steps of a call share its time. The returned function gives the options of the next step.
 *
 * @throws {BackendError} from that function, with code `timeout`, for a later step that would begin after the deadline.
 */
export function stepOptions(clock: Clock, { signal, timeoutMs, wholeMs = timeoutMs }: StepOptions): () => StepOptions {
  if (timeoutMs === undefined) return () => ({ signal });
  const endMs = clock.monotonicMs() + timeoutMs;
  let steps = 0;
  return () => {
    const leftMs = Math.ceil(endMs - clock.monotonicMs());
    steps += 1;
    if (steps > 1 && leftMs <= 0) throw new BackendError('timeout', `the call was not done within ${wholeMs} ms`);
    return { signal, timeoutMs: Math.max(1, leftMs), wholeMs };
  };
}
