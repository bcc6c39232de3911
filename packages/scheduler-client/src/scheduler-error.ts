import { CodedError } from '@flotilla/runtime';

/**
 * Why a call to the scheduler failed.
 *
 * - `notBootstrapped`: no store has started the cluster yet.
 * - `alreadyBootstrapped`: another store has started the cluster already.
 * - `storeTombstone`: the store was removed from the cluster for good.
 * - `storeOutdated`: the store's data directory is an old copy, or another process runs the store.
 * - `regionNotFound`: no region is known under this id or at this key.
 * - `clusterIdMismatch`: this scheduler serves another cluster; no retry can help.
 * - `invalidArgument`: the request itself is wrong; nothing was changed.
 * - `impossible`: an order that cannot be carried out as the cluster stands; nothing was changed.
 * - `denied`: the caller lacks the permission, or caller and scheduler cannot authenticate each other; the message says what to do.
 * - `unavailable`: no scheduler could be reached in time; the call may or may not have been applied.
 * - `cancelled`: the caller's signal aborted; the call may or may not have been applied.
 * - `closed`: the client was closed.
 * - `unknown`: the scheduler failed in a way that has no code of its own; the message tells.
 */
export type SchedulerErrorCode =
  | 'notBootstrapped'
  | 'alreadyBootstrapped'
  | 'storeTombstone'
  | 'storeOutdated'
  | 'regionNotFound'
  | 'clusterIdMismatch'
  | 'invalidArgument'
  | 'impossible'
  | 'denied'
  | 'unavailable'
  | 'cancelled'
  | 'closed'
  | 'unknown';

/** A failed call to the scheduler. */
export class SchedulerError extends CodedError<SchedulerErrorCode> {
  override name = 'SchedulerError';

  override get isRetryable(): boolean {
    return this.code === 'notBootstrapped';
  }
}

/** A member cannot be sure that it leads, and refused a call before the call had any effect. So every call may be repeated. */
export class NotLeadingError extends SchedulerError {
  constructor(message: string) {
    super('unavailable', message);
  }

  override get isRetryable(): boolean {
    return true;
  }
}

/** Whether `error` is a `SchedulerError` of this code. */
export function isSchedulerError(error: unknown, code: SchedulerErrorCode): error is SchedulerError {
  return error instanceof SchedulerError && error.code === code;
}

/**
 * Refuses to go on once the caller has given up.
 *
 * @throws {SchedulerError} with code `cancelled`.
 */
export function refuseIfAborted(signal: AbortSignal | undefined, call = 'the call'): void {
  if (signal?.aborted === true) throw cancelledError(signal.reason, call);
}

/** The error for a call whose caller has given up; `cause` is the reason of the caller's signal. */
export function cancelledError(cause: unknown, call = 'the call'): SchedulerError {
  return new SchedulerError('cancelled', `${call} was cancelled by the caller`, { cause });
}
