import {
  type Clock,
  type CloseOptions,
  Closing,
  closeOptionCheck,
  type Runtime,
  type TimerHandle,
  untilAborted,
} from '@flotilla/runtime';
import type { CoordinationBackend, LeaseGrant } from '../backend/coordination-backend.ts';
import { throwIfCancelled, unlessCancelled } from '../cancellation.ts';
import { sessionsOf } from './backend-sessions.ts';
import { LeaseExpiry, type Moment } from './lease-expiry.ts';
import type { Renewal, RenewalService } from './renewal-service.ts';
import { revokeLease } from './revoke-lease.ts';
import { type Session, SessionLostError } from './session.ts';

/** The dependencies of a session; times in the clock of `renewals`. */
export interface LeaseSessionOptions {
  readonly backend: CoordinationBackend;
  readonly runtime: Runtime;
  readonly renewals: RenewalService;
  readonly grant: LeaseGrant;
  readonly marginMs: number;
  /** When the lease was asked for. */
  readonly sentAt: Moment;
  readonly renewIntervalMs: number;
  /** For messages: `the lock "a"`. */
  readonly what: string;
}

const checkCloseOptions = closeOptionCheck('session.close');

/** A session over a lease that was granted. */
export class LeaseSession implements Session {
  readonly leaseId: bigint;
  readonly ttlMs: number;
  readonly #backend: CoordinationBackend;
  readonly #runtime: Runtime;
  readonly #clock: Clock;
  readonly #deadline = new LeaseExpiry();
  readonly #marginMs: number;
  readonly #what: string;
  readonly #renewal: Renewal;
  readonly #controller = new AbortController();
  #timer: TimerHandle | undefined;
  /** Set once the lease is lost. */
  #loss: SessionLostError | undefined;
  /** When the renewal ended, by loss or by `close`. */
  #endedAtMs = 0;
  #closing: Promise<void> | undefined;
  /** Whether a warning has said that the revocation was not waited for. */
  #isGivenUp = false;

  constructor(options: LeaseSessionOptions) {
    const { backend, runtime, renewals, grant, marginMs, sentAt, renewIntervalMs } = options;
    this.leaseId = grant.leaseId;
    this.ttlMs = grant.ttlMs;
    this.#backend = backend;
    this.#runtime = runtime;
    this.#clock = renewals.clock;
    this.#marginMs = marginMs;
    this.#what = options.what;
    sessionsOf(backend, runtime).unrevoked.add(this);
    const { leaseId, ttlMs } = grant;
    this.#deadline.set(sentAt, ttlMs - marginMs);
    const lease = { leaseId, ttlMs, deadline: this.#deadline.memory, renewIntervalMs, marginMs };
    this.#renewal = renewals.keep(lease, { lost: (error) => this.#lose(error), look: () => void this.remainingMs });
    this.#watchDeadline();
  }

  get isAlive(): boolean {
    return this.remainingMs > 0;
  }

  get remainingMs(): number {
    if (this.#controller.signal.aborted) return 0;
    const leftMs = this.#deadline.leftMs(this.#clock);
    if (leftMs > 0) return leftMs;
    // Told at once, so that nobody sees a lease that is not alive beside a signal that has not aborted.
    this.#lose(new SessionLostError('the lease was not renewed in time'));
    return 0;
  }

  get signal(): AbortSignal {
    return this.#controller.signal;
  }

  async renew(options: { readonly signal?: AbortSignal | undefined } = {}): Promise<void> {
    const { signal } = options;
    throwIfCancelled(signal, 'renewing a session');
    if (!this.isAlive) throw this.#whyDead();
    const renewed = untilAborted(this.#renewal.renew(), this.signal, () => this.#whyDead());
    await unlessCancelled(renewed, signal, 'renewing a session');
  }

  async close(given?: CloseOptions): Promise<void> {
    const options = checkCloseOptions(given);
    const { waits } = sessionsOf(this.#backend, this.#runtime);
    this.#closing ??= this.#shutDown();
    const reason = await waits.wait(this.#closing, Closing.of(this.#runtime, options));
    if (reason === undefined) return;
    // A part of a larger close must not fail it.
    if (reason === 'signal' && !(options instanceof Closing))
      throwIfCancelled(options?.signal, `releasing ${this.#what}`);
    if (this.#isGivenUp) return;
    this.#isGivenUp = true;
    await waits.warn(`the release of ${this.#what}`, reason);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #whyDead(): SessionLostError {
    return this.#loss ?? new SessionLostError('the session was closed');
  }

  #lose(error: SessionLostError): void {
    if (this.#controller.signal.aborted) return;
    this.#loss = error;
    sessionsOf(this.#backend, this.#runtime).unrevoked.delete(this);
    this.#end(error);
  }

  #end(reason: unknown): void {
    this.#endedAtMs = this.#clock.monotonicMs();
    this.#timer?.cancel();
    this.#renewal.stop();
    this.#controller.abort(reason);
  }

  /** Wakes when the lease would end, to tell its loss to those who wait for the signal; mostly it has moved on by then. */
  #watchDeadline(): void {
    const leftMs = this.remainingMs;
    if (leftMs > 0) this.#timer = this.#runtime.timers.after(leftMs, () => this.#watchDeadline());
  }

  async #shutDown(): Promise<void> {
    if (!this.#controller.signal.aborted) this.#end(new DOMException('the session was closed', 'AbortError'));
    const giveUpAtMs = this.#endedAtMs + this.ttlMs + this.#marginMs;
    try {
      await revokeLease(this.#backend, this.leaseId, this.#runtime, () => giveUpAtMs - this.#clock.monotonicMs());
    } finally {
      sessionsOf(this.#backend, this.#runtime).unrevoked.delete(this);
    }
  }
}
