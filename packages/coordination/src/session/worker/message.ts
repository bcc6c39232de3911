import type { BackendErrorCode } from '../../backend/backend-error.ts';
import type { BackendLocation } from '../../backend/coordination-backend.ts';

/** A message to the renewer of leases. A session's id is its own in this process. */
export type RenewerMessage =
  /** Keep a lease alive from now on. Sent again to a renewer that takes another's place. */
  | ({ readonly type: 'keep'; readonly sessionId: number } & KeptLease)
  /** Renew now, and say when that is done. */
  | { readonly type: 'renew'; readonly sessionId: number; readonly requestId: number }
  /** Leave the lease alone; nothing more is said of it. */
  | { readonly type: 'forget'; readonly sessionId: number };

/** A lease to keep alive, and how. */
export interface KeptLease {
  readonly leaseId: bigint;
  /** As granted. */
  readonly ttlMs: number;
  /** The memory of a `LeaseExpiry`, in the renewer's clock; the renewer moves it with each renewal. */
  readonly deadline: SharedArrayBuffer;
  /** From one renewal to the next, counted from when they are sent. */
  readonly renewIntervalMs: number;
  /** How much sooner than on the server the lease ends here. */
  readonly marginMs: number;
}

/** What a renewer's thread is started with. */
export interface ThreadStart {
  readonly location: BackendLocation;
  /** The program's name, under which stores count the thread's renewals. */
  readonly clientName?: string | undefined;
}

/** A message from a renewer's thread: first that its backend is open, then the renewer's events, and last that it takes no more messages. */
export type ThreadEvent = RenewerEvent | { readonly type: 'ready' } | { readonly type: 'resting' };

/** A message of the renewer. */
export type RenewerEvent =
  /** A renewal that was sent after `renew` was asked for is confirmed. */
  | { readonly type: 'renewed'; readonly sessionId: number; readonly requestIds: readonly number[] }
  /** A renewal failed, and another follows in `retryInMs`. */
  | {
      readonly type: 'retrying';
      readonly sessionId: number;
      readonly code: BackendErrorCode | undefined;
      readonly message: string;
      readonly retryInMs: number;
    }
  /** The lease can be trusted no more; the renewer has forgotten it. */
  | { readonly type: 'lost'; readonly sessionId: number; readonly reason: LossReason };

/**
 * Why a lease was lost.
 *
 * - `leaseNotFound`: the server has let it go.
 * - `deadlinePassed`: no renewal was confirmed in time.
 * - `backendClosed`: nobody is left to renew it.
 */
export type LossReason = 'leaseNotFound' | 'deadlinePassed' | 'backendClosed';
