import { type CloseOptions, FlotillaError } from '@flotilla/runtime';

/**
 * A lease that is kept alive for as long as its owner means to hold it. Anything attached to it (a lock, a registration) is to be trusted
 * only while `isAlive`.
 *
 * Invariant: `isAlive` turns false before the server lets the lease go. It is computed from the clocks when asked, so that it is right even
 * after the event loop stood still and no timer could fire, or after the machine was suspended, in which the monotonic clock stands still
 * and the wall clock tells. Once false, it stays false.
 */
export interface Session extends AsyncDisposable {
  readonly leaseId: bigint;
  /** As the server granted it, which may be more than was asked for. */
  readonly ttlMs: number;
  readonly isAlive: boolean;
  /** The time left according to the last confirmed renewal, less a margin for the difference of clocks; 0 once lost or closed. */
  readonly remainingMs: number;
  /** Aborts with a `SessionLostError` when the lease can be trusted no more, and with a plain abort when the session is closed. */
  readonly signal: AbortSignal;
  /**
   * Asks the server to renew now; resolves once it has, tried again until then. Rejects with a `SessionLostError` when there is
   * nothing to renew, and with a `CancelledError` when `signal` aborts, which leaves the session as it is.
   */
  renew(options?: { readonly signal?: AbortSignal | undefined }): Promise<void>;
  /**
   * Revokes the lease, which deletes its keys; idempotent. Resolves when that is done, or with a warning when the wait is given up, and
   * rejects with a `CancelledError` when `signal` aborts. The lease is then revoked in the background, or runs out by itself.
   * It rejects with a `ClosedError` when the backend was closed before, which leaves the lease to run out.
   */
  close(options?: CloseOptions): Promise<void>;
}

/** The limits of a close that no caller waits for. It ends when the lease is revoked or has run out, and warns of nothing. */
export const inBackground: CloseOptions = { timeoutMs: Number.POSITIVE_INFINITY };

/** The lease of a session can be trusted no more. */
export class SessionLostError extends FlotillaError {
  readonly code = 'sessionLost';

  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'SessionLostError';
  }

  /** A new wait gets a new lease. */
  override get isRetryable(): boolean {
    return true;
  }
}
