import { inspect } from 'node:util';
import { namingCaller } from '@flotilla/client';
import { successorOf } from '@flotilla/region';
import type { Milliseconds } from '@flotilla/runtime';
import type { KeyValue } from '../backend/key-value.ts';
import { callScope, type ScopeOptions, scopeOptions } from '../call-scope.ts';
import { ConflictError, optionCheck, ValidationError } from '../coordination-error.ts';
import { callPersistently } from '../persistent-call.ts';
import { openSessionWithin } from '../session/open-session.ts';
import { type Session, SessionLostError } from '../session/session.ts';
import { awaitChange } from './await-change.ts';
import { leaseKeysOf } from './line-layout.ts';
import { defaultTtlMs, type LineOptions, lineName } from './line-options.ts';
import { intervalWithin } from './session-hold.ts';

/** How a double barrier is entered. */
export interface EnterOptions extends ScopeOptions {
  /** How long the participant is waited for when its process is gone, at least 1. */
  readonly ttlMs?: Milliseconds | undefined;
}

/** A participant that has entered a double barrier. */
export interface Participant extends AsyncDisposable {
  /** Aborts with an error when the participant's lease is lost, and without one when the participant leaves. */
  readonly signal: AbortSignal;
  /** Leaves, and resolves once all others have left or are gone. Idempotent. Like `enter`, it has no time limit unless given one. */
  leave(options?: ScopeOptions): Promise<void>;
}

const checkOptionsOf = {
  leave: optionCheck<ScopeOptions>('barrier.leave', scopeOptions),
  enter: optionCheck<EnterOptions>('barrier.enter', { ...scopeOptions, ttlMs: true }),
};

/**
 * Lets a number of participants begin together and end together: all enter before any goes on, and all leave before any goes on. A
 * participant that loses its lease counts as gone. Can be used again once all have left.
 *
 * Keys: `<name>/waiters/<lease id>`, and `<name>/ready`, which counts for those who came before it was put. Source: etcd
 * `client/v3/experimental/recipes`, double_barrier.go.
 */
export class DoubleBarrier {
  readonly #options: LineOptions;
  readonly #parties: number;
  readonly #name: string;
  readonly #what: string;

  /** @param parties The number of participants, at least 1. @throws {ValidationError} for another number. */
  constructor(barrier: string, parties: number, options: LineOptions) {
    if (!(Number.isSafeInteger(parties) && parties >= 1)) {
      throw new ValidationError(`parties must be a whole number of at least 1, not ${inspect(parties)}`);
    }
    this.#options = options;
    this.#parties = parties;
    this.#name = lineName(options.keyPrefix ?? '/barriers', barrier);
    this.#what = `the barrier ${JSON.stringify(barrier)}`;
  }

  /**
   * Enters, and resolves once all have.
   *
   * @throws {ConflictError} when the barrier is full, or participants of the last round are still inside.
   * @throws {SessionLostError} when the lease ended during the wait.
   * @throws {TimeoutError} or {CancelledError} when the wait is over; nothing is left behind.
   */
  enter(options: EnterOptions = {}): Promise<Participant> {
    return namingCaller(this.#join(options));
  }

  async #join(given: EnterOptions): Promise<Participant> {
    const options = checkOptionsOf.enter(given);
    const { backend, runtime, renewIntervalMs } = this.#options;
    const ttlMs = options.ttlMs ?? this.#options.defaultTtlMs ?? defaultTtlMs;
    using bounds = callScope(runtime, `entering ${this.#what}`, options);
    const interval = intervalWithin(renewIntervalMs, ttlMs);
    const session = await openSessionWithin(
      backend,
      { ttlMs, renewIntervalMs: interval, runtime, what: this.#what },
      bounds,
    );
    try {
      using scope = callScope(runtime, `entering ${this.#what}`, {}, [bounds.signal, session.signal]);
      await this.#enter(session, scope.signal);
    } catch (error) {
      await session.close();
      throw error;
    }
    return new BarrierParticipant(session, (leaving) => this.#leave(session, leaving));
  }

  async #enter(session: Session, signal: AbortSignal): Promise<void> {
    const { backend, runtime } = this.#options;
    const action = `entering ${this.#what}`;
    const key = this.#keyOf(session);
    const join = {
      compare: [{ key, target: 'createRevision', createRevision: 0n, result: '=' }],
      success: [{ type: 'put', key, value: new Uint8Array(0), leaseId: session.leaseId }],
    } as const;
    await callPersistently(runtime, signal, action, (call) => backend.transact(join, call));
    for (;;) {
      const { waiters, ready, revision } = await this.#look(signal);
      const own = waiters.find((kv) => Buffer.compare(kv.key, key) === 0);
      if (own === undefined) throw new SessionLostError('the lease ended during the wait');
      if (ready !== undefined && ready.modRevision > own.createRevision) return;
      // Those who entered together are still inside: whoever comes now belongs to the next round.
      const isInUse = ready !== undefined && waiters.some((kv) => kv.createRevision < ready.modRevision);
      const rank = waiters.filter((kv) => kv.createRevision <= own.createRevision).length;
      if (isInUse || rank > this.#parties) throw new ConflictError(`${this.#what} is taken by others`);
      const readyKey = this.#readyKey();
      if (rank === this.#parties) {
        const put = { key: readyKey, value: new Uint8Array(0) };
        await callPersistently(runtime, signal, action, (call) => backend.put(put, call));
        return;
      }
      await awaitChange(
        backend,
        { range: { key: readyKey }, type: 'put', fromRevision: revision + 1n },
        signal,
        action,
      );
      if (!session.isAlive) throw new SessionLostError('the lease ended during the wait');
    }
  }

  /**
   * Leaves. The oldest stays until it is the last, and all others wait for it alone: so one key is watched by each, and the last
   * to leave takes `ready` away with it.
   */
  async #leave(session: Session, options: ScopeOptions): Promise<void> {
    const { backend, runtime } = this.#options;
    const action = `leaving ${this.#what}`;
    using scope = callScope(runtime, action, options);
    const { signal } = scope;
    const key = this.#keyOf(session);
    for (;;) {
      const { waiters, revision } = await this.#look(signal);
      const [oldest] = waiters;
      if (oldest === undefined) break;
      const isOldest = Buffer.compare(oldest.key, key) === 0;
      if (isOldest && waiters.length === 1) {
        await this.#closeBarrier(key, signal);
        continue;
      }
      if (!isOldest && waiters.some((kv) => Buffer.compare(kv.key, key) === 0)) {
        await callPersistently(runtime, signal, action, (call) => backend.delete({ key }, call));
      }
      const awaited = isOldest ? (waiters.at(-1) as KeyValue) : oldest;
      const change = { range: { key: awaited.key }, type: 'delete', fromRevision: revision + 1n } as const;
      await awaitChange(backend, change, signal, action);
    }
    await session.close({ signal });
  }

  /** Deletes the last participant's key and `ready`, unless another participant has come meanwhile. */
  async #closeBarrier(key: Uint8Array, signal: AbortSignal): Promise<void> {
    const { backend, runtime } = this.#options;
    const { key: from, end } = leaseKeysOf(`${this.#name}/waiters`);
    const absent = { target: 'createRevision', createRevision: 0n, result: '=' } as const;
    const request = {
      compare: [
        { key: from, end: key, ...absent },
        { key: successorOf(key), end, ...absent },
      ],
      success: [
        { type: 'delete', key },
        { type: 'delete', key: this.#readyKey() },
      ],
      failure: [{ type: 'delete', key }],
    } as const;
    await callPersistently(runtime, signal, `leaving ${this.#what}`, (call) => backend.transact(request, call));
  }

  async #look(signal: AbortSignal): Promise<{
    readonly waiters: readonly KeyValue[];
    readonly ready: KeyValue | undefined;
    readonly revision: bigint;
  }> {
    const { backend, runtime } = this.#options;
    const sort = { by: 'createRevision', order: 'ascending' } as const;
    const request = {
      compare: [],
      success: [
        { type: 'range', ...leaseKeysOf(`${this.#name}/waiters`), sort, keysOnly: true },
        { type: 'range', key: this.#readyKey(), keysOnly: true },
      ],
    } as const;
    const { results, revision } = await callPersistently(runtime, signal, `entering ${this.#what}`, (call) =>
      backend.transact(request, call),
    );
    const [waiters, ready] = results.map((result) => (result.type === 'range' ? result.kvs : []));
    return { waiters: waiters ?? [], ready: ready?.[0], revision };
  }

  #keyOf(session: Session): Uint8Array {
    return Buffer.from(`${this.#name}/waiters/${session.leaseId.toString(16)}`);
  }

  #readyKey(): Uint8Array {
    return Buffer.from(`${this.#name}/ready`);
  }
}

class BarrierParticipant implements Participant {
  readonly #session: Session;
  readonly #leave: (options: ScopeOptions) => Promise<void>;
  #isOut = false;

  constructor(session: Session, leave: (options: ScopeOptions) => Promise<void>) {
    this.#session = session;
    this.#leave = leave;
  }

  get signal(): AbortSignal {
    return this.#session.signal;
  }

  async leave(given: ScopeOptions = {}): Promise<void> {
    const options = checkOptionsOf.leave(given);
    if (this.#isOut) return;
    await this.#leave(options);
    this.#isOut = true;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.leave();
  }
}
