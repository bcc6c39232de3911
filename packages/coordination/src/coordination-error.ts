import { FlotillaError, inheritOverload, optionChecksWith } from '@flotilla/runtime';
import { BackendError, isBackendError } from './backend/backend-error.ts';

/**
 * The reason why a call of registry, locks or configuration failed. All but `outcomeUnknown` promise that nothing was changed.
 *
 * - `connection`: the backend could not be reached in time, refused the credentials, or has no room.
 * - `validation`: the call itself is wrong, or a value is refused; the message names the field.
 * - `conflict`: another client was first: another version is stored, or the lock is held.
 * - `timeout`: the time was over.
 * - `outcomeUnknown`: the write was sent, and may or may not have been applied. It may even be applied later.
 * - `cancelled`: the caller's signal aborted.
 * - `closed`: the coordinator, or the object that the call was made on, was closed.
 * - `damaged`: a file of the only store is damaged; the message names it, and says what to do.
 */
export type CoordinationErrorCode =
  'connection' | 'validation' | 'conflict' | 'timeout' | 'outcomeUnknown' | 'cancelled' | 'closed' | 'damaged';

/** A failed call of registry, locks or configuration; `cause` holds the underlying error. */
export abstract class CoordinationError extends FlotillaError {
  abstract override readonly code: CoordinationErrorCode;
  /** Set with the code `connection` if the call was refused because the database has more work than it can do. */
  declare readonly reason?: 'overloaded';
  /** With `reason`: the least time after which the call should be made again, in milliseconds. */
  declare readonly retryAfterMs?: number;

  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = new.target.name;
  }
}

/** The backend could not be reached in time, refused user, password or rights, or has no room; nothing has changed. */
export class ConnectionError extends CoordinationError {
  readonly code = 'connection';

  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    inheritOverload(this);
  }

  /** A refused user and a full server stay so until an operator acts. */
  override get isRetryable(): boolean {
    return !isBackendError(this.cause, 'unauthenticated', 'permissionDenied', 'noSpace');
  }
}

/** The call is wrong, or a value does not fit its schema; nothing has changed. */
export class ValidationError extends CoordinationError {
  readonly code = 'validation';
}

/** A precondition of the call does not hold: another version is stored, the lock is held, a lease is gone; nothing has changed. */
export class ConflictError extends CoordinationError {
  readonly code = 'conflict';
}

/** The time was over; a write was not sent, or certainly took no effect. */
export class TimeoutError extends CoordinationError {
  readonly code = 'timeout';

  override get isRetryable(): boolean {
    return true;
  }
}

/** The write was sent and nobody knows its outcome: it may have taken effect, may yet do so, or never will. */
export class OutcomeUnknownError extends CoordinationError {
  readonly code = 'outcomeUnknown';
}

/** The caller's signal aborted before a write was sent, or during a read or a wait. */
export class CancelledError extends CoordinationError {
  readonly code = 'cancelled';
}

/** The coordinator, or the object that the call was made on, was closed. */
export class ClosedError extends CoordinationError {
  readonly code = 'closed';
}

/** A file of the only store is damaged, so that no retry helps; nothing has changed. */
export class DamagedDataError extends CoordinationError {
  readonly code = 'damaged';
}

/**
 * Converts a backend's error into the error for callers, with the original as `cause`.
 *
 * @param action The failed action, for the message: "reading a value of configuration".
 */
export function coordinationErrorOf(error: BackendError, action: string): CoordinationError {
  const message = `${action}: ${error.message}`;
  const options = { cause: error };
  switch (error.code) {
    case 'invalidArgument':
    case 'futureRevision':
      return new ValidationError(message, options);
    case 'keyNotFound':
    case 'leaseNotFound':
    case 'leaseExists':
    case 'compacted':
      return new ConflictError(message, options);
    case 'unauthenticated':
    case 'permissionDenied':
    case 'noSpace':
    case 'restoring':
    case 'unavailable':
      return new ConnectionError(message, options);
    case 'timeout':
      return new TimeoutError(message, options);
    case 'outcomeUnknown':
      return new OutcomeUnknownError(message, options);
    case 'cancelled':
      return new CancelledError(message, options);
    case 'closed':
      return new ClosedError(message, options);
    case 'damaged':
      return new DamagedDataError(message, options);
    default:
      return error.code satisfies never;
  }
}

/** Converts a backend's error into a `CoordinationError`; other errors are returned unchanged. */
export function callerError(error: unknown, action: string): unknown {
  return error instanceof BackendError ? coordinationErrorOf(error, action) : error;
}

/**
 * Runs a call of a backend; a `BackendError` becomes a `CoordinationError`, and every other error is left as it is.
 *
 * @param action The name of the action, for the message.
 */
export async function withCoordinationErrors<T>(action: string, call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    throw callerError(error, action);
  }
}

/** Makes the check of the options of a call that rejects with a `CoordinationError`. */
export const optionCheck = optionChecksWith((message) => new ValidationError(message));
