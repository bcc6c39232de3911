import { backoffMs, type CloseOptions, Closing, closeOptionCheck, Deadline, type Runtime } from '@flotilla/runtime';
import { type Observable, Subject } from 'rxjs';
import { isBackendError } from '../backend/backend-error.ts';
import type { CoordinationBackend } from '../backend/coordination-backend.ts';
import { throwIfCancelled } from '../cancellation.ts';
import { optionCheck, withCoordinationErrors } from '../coordination-error.ts';
import { sessionsOf } from '../session/backend-sessions.ts';
import { inBackground, type Session } from '../session/session.ts';
import type { ServiceRegistryConfig } from './config.ts';
import { type AcquisitionResult, acquireRecord } from './record-acquisition.ts';
import type { RecordStore } from './record-store.ts';
import type {
  Registration,
  RegistrationCallOptions,
  RegistrationConflict,
  RegistrationEnd,
  RegistrationEvent,
} from './registration.ts';
import { judgeUpdate, type Verdict } from './registration-verdict.ts';
import { isClosed, RegisteredElsewhereError } from './registry-error.ts';
import { HealthStatus, isSettled, type ServiceInfo } from './service-info.ts';
import type { ServiceLayout } from './service-layout.ts';
import { checkHealth, checkMetadata } from './service-validation.ts';

/** Opens a session of the given time to live. `what` names the registration in messages. */
export type SessionOpener = (ttlMs: number, signal: AbortSignal | undefined, what?: string) => Promise<Session>;

/** The dependencies of a registration. */
export interface KeptRegistrationOptions {
  readonly backend: CoordinationBackend;
  readonly runtime: Runtime;
  readonly layout: ServiceLayout;
  readonly store: RecordStore;
  readonly config: ServiceRegistryConfig;
  readonly openSession: SessionOpener;
  readonly info: ServiceInfo;
  readonly onEnd: () => void;
}

/** Leases that a registration remembers as its own; older ones have long expired. */
const ownLeases = 16;

const checkOptionsOf = {
  close: closeOptionCheck('registration.close'),
  updateHealth: optionCheck<RegistrationCallOptions>('registration.updateHealth', { signal: true }),
  setDraining: optionCheck<RegistrationCallOptions>('registration.setDraining', { signal: true }),
  setMetadata: optionCheck<RegistrationCallOptions>('registration.setMetadata', { signal: true }),
};

/** A registration: one session at a time, a watch of its own key, and a loop that registers again. */
export class KeptRegistration implements Registration {
  readonly #options: KeptRegistrationOptions;
  readonly #events = new Subject<RegistrationEvent>();
  readonly #closing = new AbortController();
  /** Aborts when a close no longer waits for the mark. */
  readonly #hurry = new AbortController();
  readonly #over = new AbortController();
  readonly #leases: bigint[] = [];
  #info: ServiceInfo;
  #session: Session | undefined;
  #revision = 0n;
  #stands = false;
  #loop: Promise<void> = Promise.resolve();
  #marked: Promise<void> | undefined;

  constructor(options: KeptRegistrationOptions) {
    this.#options = options;
    this.#info = options.info;
  }

  get info(): ServiceInfo {
    const { clock } = this.#options.runtime;
    const session = this.#session;
    if (session === undefined || !session.isAlive) return this.#info;
    return { ...this.#info, lastHeartbeat: new Date(clock.wallMs() - (session.ttlMs - session.remainingMs)) };
  }

  get isRegistered(): boolean {
    return this.#stands && this.#session?.isAlive === true;
  }

  get leaseId(): bigint {
    return this.#session?.leaseId ?? 0n;
  }

  get signal(): AbortSignal {
    return this.#over.signal;
  }

  get events(): Observable<RegistrationEvent> {
    return this.#events;
  }

  /**
   * Registers for the first time and begins to keep it.
   *
   * @throws {RegisteredElsewhereError} with code `conflict` under `refuse`.
   * @throws {BackendError}
   */
  async open(onConflict: RegistrationConflict, signal: AbortSignal | undefined): Promise<void> {
    const session = await this.#openSession(signal);
    try {
      throwIfCancelled(signal, 'registering an instance');
      const { store } = this.#options;
      const isOwn = (leaseId: bigint): boolean => leaseId === session.leaseId;
      const target = { ...this.#target, signal };
      const acquisition = { target, info: this.#info, leaseId: session.leaseId, isOwn, onForeign: onConflict };
      const result = await acquireRecord(store, acquisition);
      if (result.type !== 'acquired') throw new RegisteredElsewhereError(target.name, target.instanceId, undefined);
      this.#stand(result, false);
    } catch (error) {
      // Unheard: where the backend is away it takes as long as the lease, which then runs out by itself.
      session.close(inBackground).catch((reason: unknown) => this.#ignore(reason));
      throw error;
    }
    this.#loop = this.#keep();
  }

  async updateHealth(health: HealthStatus, given: RegistrationCallOptions = {}): Promise<void> {
    const options = checkOptionsOf.updateHealth(given);
    checkHealth(health);
    // A process that puts itself into maintenance, as before it stops, speaks only for this registration.
    const isMarked = health === HealthStatus.Maintenance ? undefined : false;
    await this.#modify('changing health', (info) => ({ ...info, health }), options, isMarked);
  }

  /** Stores the result of a health check, unless an operator has the instance in maintenance. */
  async reportHealth(health: HealthStatus, options: RegistrationCallOptions = {}): Promise<void> {
    const change = (info: ServiceInfo) => (isSettled(info, health) ? undefined : { ...info, health });
    await this.#modify('reporting health', change, options);
  }

  async setDraining(isDraining: boolean, given: RegistrationCallOptions = {}): Promise<void> {
    const options = checkOptionsOf.setDraining(given);
    await this.#modify('draining an instance', (info) => ({ ...info, isDraining }), options);
  }

  async setMetadata(metadata: Readonly<Record<string, string>>, given: RegistrationCallOptions = {}): Promise<void> {
    const options = checkOptionsOf.setMetadata(given);
    checkMetadata(metadata);
    await this.#modify('changing metadata', (info) => ({ ...info, metadata: { ...metadata } }), options);
  }

  async close(given?: CloseOptions): Promise<void> {
    const options = checkOptionsOf.close(given);
    const { backend, runtime } = this.#options;
    const closing = Closing.of(runtime, options);
    this.#marked ??= this.#markLeaving();
    const reason = await sessionsOf(backend, runtime).waits.wait(this.#marked, closing);
    if (reason !== undefined) this.#hurry.abort();
    if (this.#over.signal.reason !== 'backendClosed') await this.#session?.close(closing);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get #target(): { readonly name: string; readonly instanceId: string } {
    return { name: this.#info.name, instanceId: this.#info.instanceId };
  }

  async #modify(
    action: string,
    change: (info: ServiceInfo) => ServiceInfo | undefined,
    { signal }: RegistrationCallOptions,
    isMarked?: boolean,
  ): Promise<void> {
    const { name, instanceId } = this.#target;
    const written = await withCoordinationErrors(action, () =>
      this.#options.store.modify(
        { name, instanceId, signal },
        (record, { leaseId }) => {
          if (!this.#leases.includes(leaseId)) {
            throw new RegisteredElsewhereError(name, instanceId, record.info.address);
          }
          const changed = change(record.info);
          if (changed === undefined) return undefined;
          const lastHeartbeat = new Date(this.#options.runtime.clock.wallMs());
          return { info: { ...changed, lastHeartbeat }, isLeaving: false };
        },
        isMarked,
      ),
    );
    if (written.revision > this.#revision) this.#info = written.info;
  }

  async #openSession(signal: AbortSignal | undefined): Promise<Session> {
    const { instanceId, name } = this.#target;
    const what = `the instance ${JSON.stringify(instanceId)} of the service ${JSON.stringify(name)}`;
    const session = await this.#options.openSession(this.#options.config.ttlMs, signal, what);
    this.#session = session;
    this.#leases.push(session.leaseId);
    if (this.#leases.length > ownLeases) this.#leases.shift();
    return session;
  }

  #stand({ info, revision, isWritten }: AcquisitionResult & { readonly type: 'acquired' }, isAgain: boolean): void {
    this.#info = info;
    this.#revision = revision;
    if (this.#stands && !isWritten) return;
    this.#stands = true;
    this.#events.next({ type: 'registered', revision, isAgain });
  }

  async #keep(): Promise<void> {
    for (;;) {
      const verdict = await this.#hold();
      if (verdict.type === 'lost') {
        this.#stands = false;
        this.#options.runtime.logger.warn('an instance lost its registration', { service: this.#info.name });
        this.#events.next(verdict);
      }
      const reason = verdict.type === 'ended' ? verdict.reason : await this.#registerAgain();
      if (reason === undefined) continue;
      this.#finish(reason);
      return;
    }
  }

  /** Resolves when the record has changed hands or is gone, or the lease can be trusted no more. */
  async #hold(): Promise<Verdict> {
    const { backend, layout, runtime, config } = this.#options;
    const { name, instanceId } = this.#target;
    const session = this.#session as Session;
    using holding = new Deadline(runtime, { others: [session.signal, this.#closing.signal] });
    const { signal } = holding;
    const key = layout.instanceKey(name, instanceId);
    try {
      await using watch = backend.watch({ key, startRevision: this.#revision + 1n }, { signal });
      for await (const update of watch) {
        const { verdict, revision, info } = judgeUpdate(update, this.#info, session.leaseId);
        if (revision !== undefined) this.#revision = revision;
        if (info !== undefined && revision !== undefined) {
          this.#info = info;
          this.#events.next({ type: 'changed', info, revision });
        }
        if (verdict !== undefined) return verdict;
      }
    } catch (error) {
      if (isClosed(error)) return { type: 'ended', reason: 'backendClosed' };
      runtime.logger.warn('watching an own registration failed', { service: name, error });
      await runtime.timers.sleep(config.backoffMaxMs, signal).catch(() => undefined);
    }
    if (this.#closing.signal.aborted) return { type: 'ended', reason: 'closed' };
    return session.signal.aborted ? { type: 'lost', cause: session.signal.reason } : { type: 'unsure' };
  }

  /** Tries until it is registered; resolves with a reason when there is nothing left to try. */
  async #registerAgain(): Promise<RegistrationEnd | undefined> {
    const { config, runtime, store } = this.#options;
    const { signal } = this.#closing;
    let goneLease = 0n;
    for (let attempt = 1; !signal.aborted; attempt += 1) {
      const before = this.#session;
      const isUsable = before?.isAlive === true && before.leaseId !== goneLease;
      try {
        const session = isUsable ? before : await this.#openSession(signal);
        const info = { ...this.#info, lastHeartbeat: new Date(runtime.clock.wallMs()) };
        const isOwn = (leaseId: bigint): boolean => this.#leases.includes(leaseId);
        const target = { ...this.#target, signal };
        const result = await acquireRecord(store, {
          target,
          info,
          leaseId: session.leaseId,
          isOwn,
          onForeign: 'giveWay',
        });
        if (before !== session) before?.close(inBackground).catch((error: unknown) => this.#ignore(error));
        if (result.type !== 'acquired') return result.type;
        this.#stand(result, true);
        return undefined;
      } catch (error) {
        if (signal.aborted) break;
        if (isClosed(error)) return 'backendClosed';
        if (isUsable && isBackendError(error, 'leaseNotFound')) {
          // Revoked by somebody; its session will notice at the next renewal.
          goneLease = before.leaseId;
          continue;
        }
        const retryInMs = backoffMs(attempt, config, runtime.random);
        this.#events.next({ type: 'attemptFailed', attempt, retryInMs, cause: error });
        await runtime.timers.sleep(retryInMs, signal).catch(() => undefined);
      }
    }
    return 'closed';
  }

  #finish(reason: RegistrationEnd): void {
    this.#stands = false;
    if (reason === 'superseded' || reason === 'deregistered') {
      this.#options.runtime.logger.warn('an instance is registered no more', { service: this.#info.name, reason });
    }
    this.#events.next({ type: 'ended', reason });
    this.#events.complete();
    this.#over.abort(reason);
    this.#options.onEnd();
    if (reason !== 'closed') this.#session?.close(inBackground).catch((error: unknown) => this.#ignore(error));
  }

  /** Stops keeping the registration, and tells the readers of its record that it leaves on purpose. */
  async #markLeaving(): Promise<void> {
    const { backend, runtime, store } = this.#options;
    this.#closing.abort();
    await this.#loop;
    const session = this.#session;
    if (session?.isAlive !== true) return;
    const { waits } = sessionsOf(backend, runtime);
    const leaving = store.markLeaving({ ...this.#target, signal: this.#hurry.signal }, session.leaseId);
    waits.follow(leaving);
    await leaving.then(
      () => waits.noteAnswer(),
      (error: unknown) => this.#ignore(error),
    );
  }

  /** Ignores a failed cleanup, which the expiry of the lease makes up for. */
  #ignore(error: unknown): void {
    this.#options.runtime.logger.debug('leaving the registry failed', { service: this.#info.name, error });
  }
}
