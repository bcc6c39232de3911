import { isSchedulerError, SchedulerError } from '@flotilla/scheduler-client';

class UnreachedSchedulerError extends SchedulerError {
  override get isRetryable(): boolean {
    return true;
  }
}

/** The error for a call that changes nothing. Unlike an order to the scheduler, such a call is safe to repeat when no answer came. */
export function retryableIfUnreached(error: unknown): unknown {
  if (!isSchedulerError(error, 'unavailable')) return error;
  return new UnreachedSchedulerError(error.code, error.message, { cause: error.cause });
}
