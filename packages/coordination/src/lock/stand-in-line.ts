import { inspect } from 'node:util';
import { Deadline, type Runtime, retry, retryPolicies, untilAborted } from '@flotilla/runtime';
import type { CoordinationBackend } from '../backend/coordination-backend.ts';
import type { KeyValue } from '../backend/key-value.ts';
import type { TransactionResult } from '../backend/transaction.ts';
import { callScope, type ScopeOptions } from '../call-scope.ts';
import { ConnectionError, TimeoutError, ValidationError } from '../coordination-error.ts';
import { openSessionWithin, type SessionOptions } from '../session/open-session.ts';
import { inBackground, type Session, SessionLostError } from '../session/session.ts';
import { EarlyPlace } from './early-place.ts';
import { PlaceInLine, type PlaceRequest } from './place-in-line.ts';
import { intervalWithin, type SessionHoldOptions } from './session-hold.ts';

/*
 * The words of this folder. Whoever wants a lock takes a place, a key of its own, in the line for the lock's name. The place's turn comes
 * when no older place excludes it. In most lines the lock is held then; in others, such as a semaphore's, the turn allows to enter, which
 * writes the key that is held in the end. A hold keeps that key alive by the lease of a session. A trial takes only what is free now.
 */

/** The longest that an abandoned wait blocks on the removal of its place; after that the removal goes on in the background. */
const tidyMs = 1_000;

/** The limits of a wait, and the lease of the resulting hold. */
export interface WaitOptions extends ScopeOptions {
  readonly ttlMs: number;
  readonly renewIntervalMs: number | undefined;
}

/** A request for a place in a line. */
export interface LineRequest {
  readonly backend: CoordinationBackend;
  readonly runtime: Runtime;
  /** For messages: `the lock "a"`. */
  readonly what: string;
  readonly place: PlaceRequest;
  /** Ends all waiting when the owner of the line is closed. */
  readonly closed: AbortSignal;
  /** Called with the pending removal of the place after a wait was abandoned. */
  readonly onAbandoned: (tidying: Promise<void>) => void;
  /** Called with each lease that a place is about to be attached to. */
  readonly onLease?: ((leaseId: bigint) => void) | undefined;
  /** Whether the place need not wait for the nearest place ahead, nor for any before that. */
  readonly mayPass?: ((ahead: KeyValue) => boolean) | undefined;
  /**
   * The last step for lines where the first place is not yet the hold, as with semaphores. Returns the key that is held in the end, or
   * `undefined` when `onlyIfFree` is set and nothing is free.
   */
  readonly enter?: ((turn: Turn) => Promise<HeldKey | undefined>) | undefined;
}

/** The turn of a place has come. */
export interface Turn {
  readonly place: PlaceInLine;
  readonly session: Session;
  /** Ends with the wait and with the session. */
  readonly signal: AbortSignal;
  readonly onlyIfFree: boolean;
}

/** A key on a session's lease, and the revision that made it. */
export interface HeldKey {
  readonly key: Uint8Array;
  readonly createRevision: bigint;
}

/**
 * Waits in line until the place is first. With `onlyIfFree` it does not wait, and returns `undefined` if the line is taken. If the lease
 * ends during the wait, the caller joins the line again at its end.
 *
 * An abandoned wait leaves nothing behind: the lease is revoked, which also voids a place whose creation has an unknown outcome. The call
 * waits for the revocation, but only briefly.
 *
 * @throws {CancelledError} or {TimeoutError} when the wait is over.
 */
export async function standInLine(
  stand: LineRequest,
  options: WaitOptions,
  onlyIfFree: boolean,
): Promise<SessionHoldOptions | undefined> {
  const { backend, runtime, what } = stand;
  const { ttlMs, timeoutMs } = options;
  if (timeoutMs !== undefined && !(timeoutMs >= 0)) {
    throw new ValidationError(`timeoutMs must be a number of milliseconds of at least 0, not ${inspect(timeoutMs)}`);
  }
  const renewIntervalMs = intervalWithin(options.renewIntervalMs, ttlMs);
  using scope = callScope(runtime, `acquiring ${what}`, options, [stand.closed]);
  for (let isAgain = false; ; isAgain = true) {
    const isEarly = !isAgain && backend.keepsOrder === true;
    const early = isEarly ? new EarlyPlace(backend, runtime, stand.place, onlyIfFree) : undefined;
    const opening = openWithin(stand, { ttlMs, renewIntervalMs, runtime, what }, scope, isAgain, early);
    const session = await opening.catch(async (error: unknown) => {
      if (early?.removal !== undefined) await abandon(stand, early.removal);
      throw error;
    });
    try {
      stand.onLease?.(session.leaseId);
      if (early?.removal !== undefined) {
        stand.onAbandoned(early.removal);
        // The new place must not stand behind the abandoned one.
        await untilAborted(early.removal, scope.signal);
      }
      const held = await waitForTurn(stand, session, scope.signal, onlyIfFree, early?.answer);
      if (held !== undefined) {
        const { key, createRevision } = held;
        return { backend, runtime, session, ttlMs, renewIntervalMs, key, createRevision, what };
      }
      await tidy(stand, session);
      return undefined;
    } catch (error) {
      await tidy(stand, session);
      if (!(error instanceof SessionLostError) || scope.signal.aborted) throw error;
      runtime.logger.info('a lease ended while it stood in line; standing in line again', { what });
    }
  }
}

/** Opens a session; for a caller that has waited already, retries until a server can be reached. */
async function openWithin(
  { backend, runtime }: LineRequest,
  options: SessionOptions,
  scope: Deadline,
  isAgain: boolean,
  early: EarlyPlace | undefined,
): Promise<Session> {
  const { signal } = scope;
  const mayRetry = (error: unknown): boolean => {
    signal.throwIfAborted();
    return isAgain && (error instanceof ConnectionError || error instanceof TimeoutError);
  };
  const plan = { policy: retryPolicies.change, signal, mayRetry };
  return retry(runtime, plan, () => openSessionWithin(backend, options, scope, early));
}

async function waitForTurn(
  { backend, runtime, what, place: request, enter, mayPass }: LineRequest,
  session: Session,
  bounds: AbortSignal,
  onlyIfFree: boolean,
  early: Promise<TransactionResult> | undefined,
): Promise<HeldKey | undefined> {
  using scope = callScope(runtime, `acquiring ${what}`, {}, [bounds, session.signal]);
  const { signal } = scope;
  const take = onlyIfFree ? PlaceInLine.takeIfFirst : PlaceInLine.take;
  const place = await take(backend, runtime, session, request, signal, early);
  await place?.waitForTurn(signal, mayPass);
  const held = place === undefined || enter === undefined ? place : await enter({ place, session, signal, onlyIfFree });
  // The lease may have ended, or the caller given up, while the last answer was on its way.
  if (held !== undefined && !session.isAlive)
    throw new SessionLostError('the lease ended while the session waited in line');
  signal.throwIfAborted();
  return held;
}

function tidy(stand: LineRequest, session: Session): Promise<void> {
  const { runtime, what } = stand;
  const closing = session.close(inBackground).catch((error: unknown) => {
    runtime.logger.warn('the lease of an abandoned place in line is left to run out', { what, error });
  });
  return abandon(stand, closing);
}

async function abandon({ onAbandoned, runtime }: LineRequest, removal: Promise<void>): Promise<void> {
  onAbandoned(removal);
  using patience = new Deadline(runtime, { timeoutMs: tidyMs });
  await untilAborted(removal, patience.signal).catch(() => {});
}
