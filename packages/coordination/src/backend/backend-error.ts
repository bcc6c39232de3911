import { FlotillaError, inheritOverload } from '@flotilla/runtime';

/**
 * The reason why a call of a backend failed. All but `outcomeUnknown` promise that nothing was changed.
 *
 * - `invalidArgument`: the request itself is wrong: an empty key, too many operations, the same key put twice.
 * - `keyNotFound`: `keepValue` or `keepLease` of a key that is not there.
 * - `leaseNotFound`: the lease never existed, was revoked, or has expired.
 * - `leaseExists`: a grant of an id that is taken.
 * - `compacted`: the revision asked for is compacted; `revision` has the oldest that is left.
 * - `futureRevision`: the revision asked for is yet to come.
 * - `unauthenticated`: the user or the password is missing or wrong, or the login has ended.
 * - `permissionDenied`: the user has no permission for this call or these keys.
 * - `noSpace`: the server is full.
 * - `restoring`: a backup is being restored, and the server takes no other calls before it is done.
 * - `damaged`: a file of the only store is damaged; the message names it.
 * - `unavailable`: no server could be reached in time, or none leads.
 * - `timeout`: the time was over; a write was not sent, or certainly took no effect.
 * - `outcomeUnknown`: the write was sent, and nobody knows whether it took, or will yet take, effect.
 * - `cancelled`: the caller's signal aborted before a write was sent, or during a read.
 * - `closed`: the backend was closed.
 */
export type BackendErrorCode =
  | 'invalidArgument'
  | 'keyNotFound'
  | 'leaseNotFound'
  | 'leaseExists'
  | 'compacted'
  | 'futureRevision'
  | 'unauthenticated'
  | 'permissionDenied'
  | 'noSpace'
  | 'restoring'
  | 'damaged'
  | 'unavailable'
  | 'timeout'
  | 'outcomeUnknown'
  | 'cancelled'
  | 'closed';

/** A failed call of a backend; `cause` holds the underlying error. */
export class BackendError extends FlotillaError {
  readonly code: BackendErrorCode;
  /** With `compacted`: the oldest revision that can be read. */
  readonly revision: bigint | undefined;

  constructor(code: BackendErrorCode, message: string, options: ErrorOptions & { readonly revision?: bigint } = {}) {
    super(message, options);
    this.name = 'BackendError';
    this.code = code;
    this.revision = options.revision;
    if (code === 'unavailable') inheritOverload(this);
  }

  override get isRetryable(): boolean {
    return this.code === 'unavailable' || this.code === 'timeout' || this.code === 'restoring';
  }
}

/** Whether `error` is a backend's, with one of the codes. */
export function isBackendError(error: unknown, ...codes: readonly BackendErrorCode[]): boolean {
  return error instanceof BackendError && codes.includes(error.code);
}

/** Whether a failure is temporary, and the attempt is not known to have had an effect. */
export function isPassing(error: unknown): boolean {
  return isBackendError(error, 'unavailable', 'timeout', 'outcomeUnknown');
}
