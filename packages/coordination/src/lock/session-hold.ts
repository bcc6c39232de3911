import { inspect } from 'node:util';
import {
  asMilliseconds,
  assert,
  type CloseOptions,
  Closing,
  closeOptionCheck,
  type Runtime,
  whenAborted,
} from '@flotilla/runtime';
import type { CoordinationBackend } from '../backend/coordination-backend.ts';
import type { Compare, Operation, TransactionRequest, TransactionResult } from '../backend/transaction.ts';
import { callScope } from '../call-scope.ts';
import { optionCheck, ValidationError, withCoordinationErrors } from '../coordination-error.ts';
import { callPersistently } from '../persistent-call.ts';
import { openSession } from '../session/open-session.ts';
import { inBackground, type Session } from '../session/session.ts';
import type { GuardedPutOptions, LockCallOptions } from './lock.ts';
import { NotHeldError } from './lock-error.ts';

/** The parts of a hold. */
export interface SessionHoldOptions {
  readonly backend: CoordinationBackend;
  readonly runtime: Runtime;
  readonly session: Session;
  /** The ttl that was asked for; the session's may be longer. */
  readonly ttlMs: number;
  readonly renewIntervalMs: number | undefined;
  /** The key that is attached to the session's lease, and the revision that made it. */
  readonly key: Uint8Array;
  readonly createRevision: bigint;
  /** `createRevision` unless given. */
  readonly fencingToken?: bigint | undefined;
  /** For messages: `the lock "a"`. */
  readonly what: string;
}

const checkOptionsOf = {
  renew: optionCheck<LockCallOptions>('renew', { signal: true }),
  release: closeOptionCheck('release'),
  guardedTransact: optionCheck<LockCallOptions>('guardedTransact', { signal: true }),
  guardedPut: optionCheck<GuardedPutOptions>('guardedPut', { signal: true, leaseId: true }),
};

/**
 * Something held by a key on a lease: a lock, a permit of a semaphore, the leadership of an election.
 *
 * Invariant: the key of a hold stays, even after its release, for as long as another hold rests on it.
 */
export class SessionHold implements AsyncDisposable {
  readonly fencingToken: bigint;
  readonly #options: SessionHoldOptions;
  readonly #controller = new AbortController();
  #session: Session;
  /**
   * The session that the key is being moved to. Until the outcome is known, the key may be attached to either lease, and is held only while
   * both live.
   */
  #next: Session | undefined;
  #ttlMs: number;
  #unfollow = (): void => {};
  /** Whether the hold had been lost when it was first released. */
  #wasLost: boolean | undefined;
  /** Changes of the lease, one after another. */
  #moving: Promise<void> = Promise.resolve();
  /** The hold whose key keeps others out for this one, and the holds for which this one's key does so. */
  #basis: SessionHold | undefined;
  #resting: Set<SessionHold> | undefined;

  constructor(options: SessionHoldOptions) {
    this.#options = options;
    this.fencingToken = options.fencingToken ?? options.createRevision;
    this.#session = options.session;
    this.#ttlMs = options.ttlMs;
    this.#follow(options.session);
  }

  get isHeld(): boolean {
    return this.ttl() > 0;
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  ttl(): number {
    const leftMs = Math.min(this.#leaseLeftMs(), this.#basis ? this.#basis.#leaseLeftMs() : Number.POSITIVE_INFINITY);
    return this.#controller.signal.aborted ? 0 : leftMs;
  }

  /** Makes this hold depend on the key of another, which is held now. That key then stays until both have ended, and its loss ends both. */
  restOn(basis: SessionHold): void {
    assert(basis.isHeld && basis.#basis === undefined, 'a hold rests only on one that is held by its own key');
    this.#basis = basis;
    basis.#resting ??= new Set();
    basis.#resting.add(this);
  }

  async renew(ttl: number = this.#ttlMs, given: LockCallOptions = {}): Promise<void> {
    const options = checkOptionsOf.renew(given);
    const { signal } = options;
    const ttlMs = asMilliseconds('ttlMs', ttl, (message) => new ValidationError(message));
    if (!(Number.isFinite(ttlMs) && ttlMs >= 1)) {
      throw new ValidationError(`ttlMs must be a number of milliseconds of at least 1, not ${inspect(ttlMs)}`);
    }
    const move = this.#moving.then(() => this.#renew(ttlMs, signal));
    this.#moving = move.catch(() => {});
    await move;
  }

  async release(given?: CloseOptions): Promise<void> {
    const options = checkOptionsOf.release(given);
    this.#wasLost ??= this.#controller.signal.aborted;
    this.#controller.abort(new DOMException(`${this.#options.what} was released`, 'AbortError'));
    if (this.#resting?.size) return;
    this.#unfollow();
    const leaving = this.#leaveBasis(options);
    await (leaving === undefined ? this.#closeSession(options) : Promise.all([leaving, this.#closeSession(options)]));
  }

  async #closeSession(options: CloseOptions | undefined): Promise<void> {
    // A change of the lease that is under way ends soon, and may end with another session.
    await this.#moving;
    // A lost one is not waited for: the server frees it, or has done so.
    if (this.#wasLost) return void this.#session.close(inBackground).catch(() => {});
    // The session would warn of an unknown option once more.
    const { signal, timeoutMs } = options ?? {};
    await this.#session.close(options instanceof Closing ? options : { signal, timeoutMs });
  }

  async guardedPut(
    key: string | Uint8Array,
    value: string | Uint8Array,
    given: GuardedPutOptions = {},
  ): Promise<bigint> {
    const options = checkOptionsOf.guardedPut(given);
    const { leaseId, ...callOptions } = options;
    const put = { type: 'put', key: bytesOf(key), value: bytesOf(value), leaseId } as const;
    return (await this.#transactIfHeld([put], callOptions)).revision;
  }

  async guardedTransact(request: TransactionRequest, given: LockCallOptions = {}): Promise<TransactionResult> {
    const options = checkOptionsOf.guardedTransact(given);
    const { results } = await this.#transactIfHeld([{ type: 'transaction', ...request }], options);
    const [result] = results;
    assert(result?.type === 'transaction', 'a transaction is answered as one');
    return result;
  }

  /** Replaces the value of the key. @throws {NotHeldError} when it is gone. */
  async replaceValue(value: Uint8Array, options: LockCallOptions): Promise<bigint> {
    const put = { type: 'put', key: this.#options.key, value, keepLease: true } as const;
    return (await this.#transactIfHeld([put], options)).revision;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }

  async #transactIfHeld(operations: readonly Operation[], { signal }: LockCallOptions): Promise<TransactionResult> {
    const { backend, what } = this.#options;
    this.#assertHeld();
    const compare = this.#basis === undefined ? [this.#isOurs()] : [this.#isOurs(), this.#basis.#isOurs()];
    const request = { compare, success: operations };
    const action = `writing under ${what}`;
    const result = await withCoordinationErrors(action, () => backend.transact(request, { signal }));
    if (!result.succeeded) throw this.#giveUp(new NotHeldError(what));
    return result;
  }

  async #renew(ttlMs: number, signal: AbortSignal | undefined): Promise<void> {
    this.#assertHeld();
    try {
      if (ttlMs === this.#ttlMs) await this.#session.renew({ signal });
      else await this.#moveToLease(ttlMs, signal);
    } catch (error) {
      this.#assertHeld();
      throw error;
    }
    this.#assertHeld();
  }

  /**
   * Attaches the key to a lease with another ttl; key and token stay. A failure ends the hold: after an unknown outcome the key may be
   * attached to either lease, and the hold must end before one of them does.
   */
  async #moveToLease(ttlMs: number, signal: AbortSignal | undefined): Promise<void> {
    const { backend, runtime, key, what } = this.#options;
    const action = `renewing ${what}`;
    using opening = callScope(runtime, action, { signal }, [this.signal]);
    const renewIntervalMs = intervalWithin(this.#options.renewIntervalMs, ttlMs);
    const options = { ttlMs, renewIntervalMs, runtime, signal: opening.signal, what };
    const next = await openSession(backend, options).catch((error: unknown) => {
      throw opening.signal.aborted ? opening.signal.reason : error;
    });
    this.#next = next;
    try {
      // The caller's signal is heard no more: from here on the move is done or the lock is lost.
      using moving = callScope(runtime, action, {}, [this.signal, next.signal]);
      const put = { type: 'put', key, keepValue: true, leaseId: next.leaseId } as const;
      const request = { compare: [this.#isOurs()], success: [put] };
      const result = await callPersistently(runtime, moving.signal, action, (call) => backend.transact(request, call));
      if (!result.succeeded) throw new NotHeldError(what);
    } catch (error) {
      this.#giveUp(error);
      next.close(inBackground).catch(() => {});
      throw error;
    }
    const former = this.#session;
    this.#next = undefined;
    this.#follow(next);
    this.#ttlMs = ttlMs;
    former.close(inBackground).catch(() => {});
  }

  #leaseLeftMs(): number {
    const leftMs = Math.min(this.#session.remainingMs, this.#next?.remainingMs ?? Number.POSITIVE_INFINITY);
    if (leftMs <= 0 && this.#next !== undefined) this.#end(this.#next.signal.reason ?? this.#session.signal.reason);
    return leftMs;
  }

  /** Completes the release of the basis, if that has waited only for this hold. */
  #leaveBasis(options: CloseOptions | undefined): Promise<void> | undefined {
    const basis = this.#basis;
    if (basis === undefined) return undefined;
    this.#basis = undefined;
    basis.#resting?.delete(this);
    return basis.#wasLost === undefined ? undefined : basis.release(options);
  }

  #isOurs(): Compare {
    const { key, createRevision } = this.#options;
    return { key, target: 'createRevision', createRevision, result: '=' };
  }

  /** @throws {NotHeldError} with the reason as its cause. */
  #assertHeld(): void {
    if (this.isHeld) return;
    throw new NotHeldError(this.#options.what, { cause: this.signal.reason });
  }

  #follow(session: Session): void {
    this.#unfollow();
    this.#session = session;
    this.#unfollow = whenAborted(session.signal, () => this.#end(session.signal.reason));
  }

  /** Ends a hold that is known to be lost, and the renewal of its lease; returns the reason. */
  #giveUp(reason: unknown): unknown {
    this.#end(reason);
    this.#session.close(inBackground).catch(() => {});
    return reason;
  }

  #end(reason: unknown): void {
    this.#unfollow();
    this.#controller.abort(reason);
    for (const hold of this.#resting ?? []) hold.#giveUp(reason);
    this.#leaveBasis(inBackground)?.catch(() => {});
  }
}

/** The interval that was asked for, unless it is too long for the ttl. */
export function intervalWithin(renewIntervalMs: number | undefined, ttlMs: number): number | undefined {
  return renewIntervalMs !== undefined && renewIntervalMs <= ttlMs / 2 ? renewIntervalMs : undefined;
}

function bytesOf(value: string | Uint8Array): Uint8Array {
  return typeof value === 'string' ? Buffer.from(value) : value;
}
