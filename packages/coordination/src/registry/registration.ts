import type { CloseOptions } from '@flotilla/runtime';
import type { Observable } from 'rxjs';
import type { KeptInstance } from './service-directory.ts';
import type { HealthStatus, ServiceInfo } from './service-info.ts';

/** The policy when two processes register the same instance: the later one takes over, unless it asks for `refuse`. */
export type RegistrationConflict = 'takeOver' | 'refuse';

/** Why a registration is over for good. */
export type RegistrationEnd =
  /** `close` was called. */
  | 'closed'
  /** Somebody called `deregister` for it. */
  | 'deregistered'
  /** Another process registered the same instance. */
  | 'superseded'
  /** The backend it was made on was closed. */
  | 'backendClosed';

/** An event of a registration. */
export type RegistrationEvent =
  | { readonly type: 'registered'; readonly revision: bigint; readonly isAgain: boolean }
  /** The record was changed, by this process or by another, such as an operator. */
  | { readonly type: 'changed'; readonly info: ServiceInfo; readonly revision: bigint }
  /** The lease or the key is gone; attempts to register again follow. */
  | { readonly type: 'lost'; readonly cause: unknown }
  | { readonly type: 'attemptFailed'; readonly attempt: number; readonly retryInMs: number; readonly cause: unknown }
  | { readonly type: 'ended'; readonly reason: RegistrationEnd };

/** The options of a change to the registration's own record. */
export interface RegistrationCallOptions {
  readonly signal?: AbortSignal | undefined;
}

/**
 * An instance that is kept registered until `close`, or until somebody deregisters or replaces it. A lost lease and a lost key
 * are no end: it registers again as soon as the backend lets it, with the health and metadata that it had.
 */
export interface Registration extends KeptInstance {
  /** As last known here; `lastHeartbeat` is when the lease was last renewed. */
  readonly info: ServiceInfo;
  /** Whether it is certainly registered now. */
  readonly isRegistered: boolean;
  /** The lease that the record is attached to; a new one after each loss. */
  readonly leaseId: bigint;
  /** Aborts when it is over, with the `RegistrationEnd` as the reason. */
  readonly signal: AbortSignal;
  /** The events of the registration; the stream completes after `ended`. A subscriber must not throw. */
  readonly events: Observable<RegistrationEvent>;
  /** @throws {RegisteredElsewhereError} with code `conflict` when the record is another process's by now. */
  updateHealth(health: HealthStatus, options?: RegistrationCallOptions): Promise<void>;
  /** Says whether it takes new requests; a draining instance stays registered and is not handed out. */
  setDraining(isDraining: boolean, options?: RegistrationCallOptions): Promise<void>;
  /** Replaces the metadata. */
  setMetadata(metadata: Readonly<Record<string, string>>, options?: RegistrationCallOptions): Promise<void>;
  /** Takes the instance out, which frees its lease; idempotent. Resolves when that is done or with a warning when the wait is given up. */
  close(options?: CloseOptions): Promise<void>;
}
