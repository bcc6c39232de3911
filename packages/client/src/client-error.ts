import type { errorpb } from '@flotilla/protocol';
import { asOverloaded, FlotillaError } from '@flotilla/runtime';

/**
 * How a call ended that did not succeed. All but `outcomeUnknown` promise that a write took no effect.
 *
 * - `invalidArgument`: the call itself is wrong; no retry can help.
 * - `cancelled`: the caller's signal aborted.
 * - `deadlineExceeded`: the time was over before any answer came.
 * - `unavailable`: no store, or no scheduler, could be reached in time; or, with `reason: 'overloaded'`, the database has too much work.
 * - `regionError`: a store answered, and refused for a reason that did not pass in time, such as a region without leader.
 * - `denied`: the caller lacks the permission.
 * - `rejected`: a store answered with an error that retrying does not change.
 * - `damaged`: the keys lie in a damaged part of a file, and no other replica has them.
 * - `outcomeUnknown`: the write was sent, and may or may not have been applied. It may even be applied later.
 * - `batchIncomplete`: some writes of `putMany` or `deleteMany` failed; `succeeded` and `failures` say which.
 * - `closed`: the client was closed.
 */
export type ClientErrorCode =
  | 'invalidArgument'
  | 'cancelled'
  | 'deadlineExceeded'
  | 'unavailable'
  | 'regionError'
  | 'denied'
  | 'rejected'
  | 'damaged'
  | 'outcomeUnknown'
  | 'batchIncomplete'
  | 'closed';

/** A failed call of the client; `cause` holds the last underlying error. */
export abstract class ClientError extends FlotillaError {
  abstract override readonly code: ClientErrorCode;
  /** Set with the code `unavailable` if the call was refused because the database has more work than it can do. */
  declare readonly reason?: 'overloaded';
  /** With `reason`: the least time after which the call should be made again, in milliseconds. */
  declare readonly retryAfterMs?: number;

  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = new.target.name;
  }

  override get isRetryable(): boolean {
    return this.code === 'deadlineExceeded' || this.code === 'unavailable' || this.code === 'regionError';
  }
}

/** The call is wrong, and was not sent or was refused; nothing has changed. */
export class InvalidArgumentError extends ClientError {
  readonly code = 'invalidArgument';
}

/** The caller's signal aborted before a write was sent, or during a read. */
export class CancelledError extends ClientError {
  readonly code = 'cancelled';
}

/** The time was over before any answer came; a write was not sent, or certainly took no effect. */
export class DeadlineExceededError extends ClientError {
  readonly code = 'deadlineExceeded';
}

/** No store that could answer, or no scheduler, was reached in time. */
export class UnavailableError extends ClientError {
  readonly code = 'unavailable';
}

/** The error of a call that was refused for overload. `reason` completes "the database is overloaded:". */
export function overloadedError(reason: string, retryAfterMs: number, options?: ErrorOptions): UnavailableError {
  const text = `the database is overloaded: ${reason}. Nothing was applied; try again in ${retryAfterMs} ms or later`;
  return asOverloaded(new UnavailableError(text, options), retryAfterMs);
}

/** A store refused until the time was over. */
export class RegionRefusalError extends ClientError {
  readonly code = 'regionError';
  /** The last refusal. */
  readonly regionError: errorpb.Error;

  constructor(message: string, regionError: errorpb.Error, options?: ErrorOptions) {
    super(message, options);
    this.regionError = regionError;
  }
}

/** The cluster does not let the caller do this. */
export class DeniedError extends ClientError {
  readonly code = 'denied';
}

/** A store answered with an error that retrying does not change. */
export class RejectedError extends ClientError {
  readonly code = 'rejected';
}

/** The keys lie in a damaged part of a store's file, and no other replica has them. The message names the file and the keys. */
export class DamagedDataError extends ClientError {
  readonly code = 'damaged';

  /** `damage` is the store's description of what is damaged. */
  constructor(call: string, damage: string, options?: ErrorOptions) {
    const advice =
      'Stop the node or close the database, and run `flotilla check --data-dir` on its directory to save what is whole or to accept the loss';
    super(`${call}: ${damage}. ${advice}`, options);
  }
}

/** The write was sent and nobody knows its outcome: it may have taken effect, may yet do so, or never will. */
export class OutcomeUnknownError extends ClientError {
  readonly code = 'outcomeUnknown';
}

/** The client was closed. */
export class ClosedError extends ClientError {
  readonly code = 'closed';
}

/** One write of a batch that did not succeed. */
export interface BatchFailure {
  /** The position of the write in the input, from 0. */
  readonly index: number;
  readonly error: ClientError;
}

/**
 * A batch of which some writes did not succeed. Each with an index below `begun` is among `failures` or has succeeded; those
 * from there on were never sent.
 */
export class BatchIncompleteError extends ClientError {
  readonly code = 'batchIncomplete';
  /** Writes that succeeded. */
  readonly succeeded: number;
  /** Writes that failed, by their own errors; those with code `outcomeUnknown` may have taken effect. */
  readonly failures: readonly BatchFailure[];
  /** Writes that were begun: the first ones of the input. */
  readonly begun: number;

  constructor(succeeded: number, failures: readonly BatchFailure[], begun: number) {
    const first = failures[0];
    super(`${failures.length} of a batch's writes failed after ${succeeded} had succeeded: ${first?.error.message}`, {
      cause: first?.error,
    });
    this.succeeded = succeeded;
    this.failures = failures;
    this.begun = begun;
  }
}
