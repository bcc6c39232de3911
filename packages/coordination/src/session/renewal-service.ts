import { type Clock, type Runtime, type TimerHandle, unreachable } from '@flotilla/runtime';
import type { CoordinationBackend } from '../backend/coordination-backend.ts';
import { SessionLostError } from './session.ts';
import type { KeptLease, LossReason, RenewerEvent } from './worker/message.ts';
import type { Renewer } from './worker/renewer.ts';
import { spawnInlineRenewer, spawnThreadRenewer } from './worker/spawn.ts';

const lossMessages: Readonly<Record<LossReason, string>> = {
  leaseNotFound: 'the server has let the lease go',
  deadlinePassed: 'the lease was not renewed in time',
  backendClosed: 'the backend was closed, and with it the renewal of the lease',
};

/** The callbacks of a lease's owner. */
export interface LeaseOwner {
  /** The lease is lost; called at most once, and never after `stop`. */
  lost(error: SessionLostError): void;
  /** Asks the owner to check its deadline: the machine may have been suspended, which no timer reports. */
  look(): void;
}

/** The interval between those checks, in milliseconds. */
const lookEveryMs = 1_000;

interface Served {
  readonly lease: KeptLease;
  readonly owner: LeaseOwner;
  readonly requests: Map<number, () => void>;
}

/** The part of a renewal service that one session uses. */
export interface Renewal {
  /** Resolves once a renewal that is sent from now on is confirmed; never, when the lease is lost. */
  renew(): Promise<void>;
  /** Ends the renewal; idempotent. */
  stop(): void;
}

/** The services whose renewers are threads. */
const services = new WeakMap<CoordinationBackend, RenewalService>();

/** Renews the leases of sessions, and passes each session the events of its lease. */
export class RenewalService {
  readonly #runtime: Runtime;
  readonly #renewer: Renewer;
  readonly #served = new Map<number, Served>();
  #lastSessionId = 0;
  #lastRequestId = 0;
  /** Checks the deadlines while there are leases. */
  #looks: TimerHandle | undefined;

  private constructor(backend: CoordinationBackend, runtime: Runtime, spawn: typeof spawnInlineRenewer) {
    this.#runtime = runtime;
    this.#renewer = spawn(backend, runtime, (event) => this.#take(event));
  }

  /**
   * The service for a backend: one thread for all sessions of it, or, for a backend that cannot be opened elsewhere, a renewer in
   * this thread, on the runtime of whoever asks.
   */
  static for(backend: CoordinationBackend, runtime: Runtime): RenewalService {
    if (backend.location.type === 'here') return new RenewalService(backend, runtime, spawnInlineRenewer);
    const present = services.get(backend);
    if (present !== undefined) return present;
    const service = new RenewalService(backend, runtime, spawnThreadRenewer);
    services.set(backend, service);
    return service;
  }

  /** The clock of all deadlines. */
  get clock(): Clock {
    return this.#renewer.clock;
  }

  /** Renews `lease` until stopped or lost. */
  keep(lease: KeptLease, owner: LeaseOwner): Renewal {
    this.#lastSessionId += 1;
    const sessionId = this.#lastSessionId;
    const served: Served = { lease, owner, requests: new Map() };
    this.#served.set(sessionId, served);
    this.#renewer.send({ type: 'keep', sessionId, ...lease });
    this.#looks ??= this.#runtime.timers.every(lookEveryMs, () => {
      for (const { owner } of [...this.#served.values()]) owner.look();
    });
    return {
      renew: () => this.#renew(sessionId, served),
      stop: () => {
        if (this.#forget(sessionId)) this.#renewer.send({ type: 'forget', sessionId });
      },
    };
  }

  #forget(sessionId: number): boolean {
    const wasServed = this.#served.delete(sessionId);
    if (this.#served.size === 0) {
      this.#looks?.cancel();
      this.#looks = undefined;
    }
    return wasServed;
  }

  #renew(sessionId: number, served: Served): Promise<void> {
    this.#lastRequestId += 1;
    const requestId = this.#lastRequestId;
    return new Promise((resolve) => {
      served.requests.set(requestId, resolve);
      this.#renewer.send({ type: 'renew', sessionId, requestId });
    });
  }

  #take(event: RenewerEvent): void {
    const served = this.#served.get(event.sessionId);
    if (served === undefined) return;
    switch (event.type) {
      case 'renewed':
        for (const requestId of event.requestIds) {
          served.requests.get(requestId)?.();
          served.requests.delete(requestId);
        }
        return;
      case 'retrying': {
        const { code, message, retryInMs } = event;
        this.#runtime.logger.warn('a lease could not be renewed; trying again', { code, reason: message, retryInMs });
        return;
      }
      case 'lost':
        this.#forget(event.sessionId);
        served.owner.lost(new SessionLostError(lossMessages[event.reason]));
        return;
      default:
        unreachable(event, 'event of a renewer of leases');
    }
  }
}
