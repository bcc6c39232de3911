import { inspect } from 'node:util';
import { type Clock, type Deadline, firstAborted, type Milliseconds, type Runtime } from '@flotilla/runtime';
import type { CallOptions, CoordinationBackend, LeaseGrant, LeaseRequest } from '../backend/coordination-backend.ts';
import { callsWithin } from '../call-scope.ts';
import { throwIfCancelled } from '../cancellation.ts';
import {
  ConnectionError,
  OutcomeUnknownError,
  optionCheck,
  ValidationError,
  withCoordinationErrors,
} from '../coordination-error.ts';
import { sessionsOf } from './backend-sessions.ts';
import { type Moment, momentOf } from './lease-expiry.ts';
import { LeaseSession } from './lease-session.ts';
import { RenewalService } from './renewal-service.ts';
import type { Session } from './session.ts';

/** The dependencies of a session. */
export interface SessionOptions {
  /** How long the lease lasts unrenewed, at least 1; the server may grant more. It ends earlier if its process is known to be dead. */
  readonly ttlMs: Milliseconds;
  /** From one renewal to the next: above 0 and less than what is trusted of the ttl; a third of it unless given. */
  readonly renewIntervalMs?: Milliseconds | undefined;
  readonly runtime: Runtime;
  /** Aborts the opening; has no effect on a session that is open. */
  readonly signal?: AbortSignal | undefined;
  /** The longest that the opening may take; the backend's own unless given. */
  readonly timeoutMs?: Milliseconds | undefined;
  /** What the lease holds, for messages: `the lock "a"`. */
  readonly what?: string | undefined;
}

const checkOptions = optionCheck<SessionOptions>('openSession', {
  ttlMs: true,
  renewIntervalMs: true,
  runtime: true,
  signal: true,
  timeoutMs: true,
  what: true,
});

/** Whoever asks for a session's lease. */
type Grantor = { grantLease(request: LeaseRequest, options: CallOptions): Promise<LeaseGrant> };

/** The upper limit of the safety margin by which a lease ends here before it ends on the server. */
const longestMarginMs = 1_000;

/** How often a lease is asked for at most; and, where the backend's own timeout applies, within what time it is asked for again. */
const mostGrants = 3;
const againWithinMs = 4_000;

/**
 * How much sooner than on the server a lease ends here: a tenth of its ttl, and no more than a second. It covers clocks that run
 * at different rates, and the time between asking whether a lease is alive and acting on the answer.
 */
function marginOf(ttlMs: number): number {
  return Math.min(longestMarginMs, ttlMs / 10);
}

/**
 * Opens a session: has a lease granted and keeps it alive until it is closed or lost.
 *
 * @throws {ValidationError} for a ttl or an interval that cannot be.
 * @throws {CoordinationError} when no lease was granted; one whose grant has an unknown outcome runs out by itself.
 */
export async function openSession(backend: CoordinationBackend, given: SessionOptions): Promise<Session> {
  const options = checkOptions(given);
  return await openSessionBy(backend, backend, options);
}

async function openSessionBy(
  grantor: Grantor,
  backend: CoordinationBackend,
  options: SessionOptions,
): Promise<Session> {
  const { ttlMs, renewIntervalMs, runtime, signal, timeoutMs } = options;
  if (!(Number.isFinite(ttlMs) && ttlMs >= 1)) {
    throw new ValidationError(`ttlMs must be a number of milliseconds of at least 1, not ${inspect(ttlMs)}`);
  }
  const mostIntervalMs = ttlMs - marginOf(ttlMs);
  if (renewIntervalMs !== undefined && !(renewIntervalMs > 0 && renewIntervalMs < mostIntervalMs)) {
    throw new ValidationError(
      `renewIntervalMs must be above 0 and less than ${mostIntervalMs}, not ${renewIntervalMs}`,
    );
  }
  throwIfCancelled(signal, 'opening a session');
  const renewals = RenewalService.for(backend, runtime);
  const { grant, sentAt } = await grantLease(grantor, ttlMs, { signal, timeoutMs }, renewals.clock);
  // Nobody would end the renewal.
  sessionsOf(backend, runtime).closed.signal.throwIfAborted();
  const marginMs = marginOf(grant.ttlMs);
  return new LeaseSession({
    backend,
    runtime,
    renewals,
    grant,
    marginMs,
    sentAt,
    renewIntervalMs: renewIntervalMs ?? grant.ttlMs / 3,
    what: options.what ?? `the lease ${grant.leaseId.toString(16)}`,
  });
}

/** Opens a session as a step of a call. Once the call's scope has ended, the scope's error is thrown. */
export async function openSessionWithin(
  backend: CoordinationBackend,
  options: SessionOptions,
  scope: Deadline,
  grantor: Grantor = backend,
): Promise<Session> {
  try {
    return await openSessionBy(grantor, backend, { ...options, ...callsWithin(scope) });
  } catch (error) {
    // The request has the scope's limit, and its timer may be first by a moment.
    if (scope.remainingMs <= 1) await firstAborted(scope.signal);
    throw scope.signal.aborted ? scope.signal.reason : error;
  }
}

/** Nothing hangs on a lease that nobody knows of: it runs out. So a grant whose answer was lost is asked for again, within the caller's time. */
async function grantLease(
  grantor: Grantor,
  ttlMs: number,
  { signal, timeoutMs }: CallOptions,
  clock: Clock,
): Promise<{ readonly grant: LeaseGrant; readonly sentAt: Moment }> {
  const action = 'opening a session';
  const startMs = clock.monotonicMs();
  for (let attempt = 1, leftMs = timeoutMs; ; attempt += 1) {
    const sentAt = momentOf(clock);
    const options = { signal, timeoutMs: leftMs };
    try {
      const request = { ttlMs, endsWithProcess: true };
      return { grant: await withCoordinationErrors(action, () => grantor.grantLease(request, options)), sentAt };
    } catch (error) {
      if (!(error instanceof OutcomeUnknownError)) throw error;
      throwIfCancelled(signal, action);
      const spentMs = clock.monotonicMs() - startMs;
      leftMs = timeoutMs === undefined ? undefined : Math.floor(timeoutMs - spentMs);
      const isOver = attempt === mostGrants || (leftMs ?? againWithinMs - spentMs) <= 0;
      if (isOver) throw new ConnectionError(`${action}: no server answered`, { cause: error });
    }
  }
}
