import { assert, type CloseOptions, type Milliseconds, utf8TextOf } from '@flotilla/runtime';
import type { KeyValue } from '../backend/key-value.ts';
import type { ScopeOptions } from '../call-scope.ts';
import { optionCheck, ValidationError } from '../coordination-error.ts';
import { callPersistently } from '../persistent-call.ts';
import { awaitChange, eventsOf } from './await-change.ts';
import { HoldTracker } from './hold-tracker.ts';
import { leadRepeatedly } from './lead-repeatedly.ts';
import { rivalsOf } from './line-layout.ts';
import { type LineOptions, lineName } from './line-options.ts';
import type { LockCallOptions } from './lock.ts';
import { firstInLine } from './place-in-line.ts';
import { candidatePrefix, programName } from './program-name.ts';
import { SessionHold, type SessionHoldOptions } from './session-hold.ts';

/** The leader, as it is stored. */
export interface Leader {
  /** The value that the leader proclaimed last. */
  readonly value: Uint8Array;
  /** The value as text; `undefined` for bytes that are not UTF-8. */
  readonly text: string | undefined;
  /** Identifies its term, and grows from leader to leader. */
  readonly fencingToken: bigint;
  /** The revision of its last proclamation. */
  readonly revision: bigint;
}

/** The options of a campaign. */
export interface CampaignOptions extends ScopeOptions {
  /** The longest that the leadership outlasts its process, at least 1; the default of the election unless given. */
  readonly ttlMs?: Milliseconds | undefined;
}

/** The options of `election.run`. */
export interface ElectionRunOptions extends Pick<CampaignOptions, 'ttlMs'> {
  /** What observers see while this candidate leads; empty unless given. */
  readonly value?: string | Uint8Array | undefined;
  /** Ends the run. A leader resigns once its function has ended. */
  readonly signal?: AbortSignal | undefined;
  /** Hears the failures that `run` does not reject with; they are logged unless this is given. */
  readonly onError?: ((error: unknown) => void) | undefined;
}

const bounds = { signal: true, timeoutMs: true } as const;
const checkOptionsOf = {
  proclaim: optionCheck<LockCallOptions>('leadership.proclaim', { signal: true }),
  campaign: optionCheck<CampaignOptions>('election.campaign', { ...bounds, ttlMs: true }),
  run: optionCheck<ElectionRunOptions>('election.run', { value: true, ttlMs: true, signal: true, onError: true }),
  leader: optionCheck<ScopeOptions>('election.leader', bounds),
  observe: optionCheck<NonNullable<Parameters<Election['observe']>[0]>>('election.observe', { signal: true }),
};

/** A leadership that was won; it is kept until it is resigned or lost. */
export class Leadership extends SessionHold {
  /** The name of the election. */
  readonly election: string;

  constructor(election: string, options: SessionHoldOptions) {
    super(options);
    this.election = election;
  }

  /** Whether the leadership can be relied on now. */
  get isLeader(): boolean {
    return this.isHeld;
  }

  /** Publishes a new value to observers. @throws {NotHeldError} when another candidate may lead. */
  async proclaim(value: string | Uint8Array, given: LockCallOptions = {}): Promise<void> {
    const options = checkOptionsOf.proclaim(given);
    await this.replaceValue(typeof value === 'string' ? Buffer.from(value) : value, options);
  }

  /** Lets the next in line lead; idempotent. */
  resign(options?: CloseOptions): Promise<void> {
    return this.release(options);
  }
}

/**
 * An election of one leader by name: the candidate that has waited longest leads next. Keys as etcd's own recipe has them, so that `etcdctl
 * elect` and this class share one queue.
 *
 * Source: etcd `client/v3/concurrency`, election.go.
 */
export class Election implements AsyncDisposable {
  /** The name of the election. */
  readonly election: string;
  readonly #options: LineOptions;
  readonly #name: string;
  readonly #tracker: HoldTracker;

  constructor(election: string, options: LineOptions) {
    this.election = election;
    this.#options = options;
    this.#tracker = new HoldTracker('the election was', options);
    this.#name = lineName(options.keyPrefix ?? '/elections', election);
  }

  /** Campaigns with a value for observers; resolves when this candidate leads. @throws as `DistributedLock.acquire`. */
  async campaign(value: string | Uint8Array, given: CampaignOptions = {}): Promise<Leadership> {
    const options = checkOptionsOf.campaign(given);
    const what = `the leadership of ${JSON.stringify(this.election)}`;
    const place = { name: this.#name, kind: 'exclusive', value: Buffer.from(value) } as const;
    const onLease = (leaseId: bigint): void => this.#tellName(leaseId);
    const leadership = await this.#tracker.acquire({ ...options, what, place, onLease }, (hold) => {
      return new Leadership(this.election, hold);
    });
    assert(leadership !== undefined, 'a wait ends with the leadership or with an error');
    return leadership;
  }

  /**
   * Campaigns, and calls `lead` with a signal that aborts when the leadership or the run ends. After a loss or an outage, it waits for
   * `lead` to end and campaigns again. It resigns and resolves when `lead` returns as the leader, when the caller's signal aborts, or when
   * the election is closed.
   *
   * @throws what a campaign throws, or `lead` as the leader, unless an outage or a rival is the cause.
   */
  async run(
    lead: (signal: AbortSignal, leadership: Leadership) => unknown,
    given: ElectionRunOptions = {},
  ): Promise<void> {
    const options = checkOptionsOf.run(given);
    const { runtime } = this.#options;
    const log = (error: unknown): void =>
      runtime.logger.warn('a candidate has failed', { election: this.election, error });
    const { value = '', ttlMs, signal, onError = log } = options;
    if (typeof lead !== 'function') throw new ValidationError(`run takes a function, not ${typeof lead}`);
    if (typeof onError !== 'function') throw new ValidationError(`onError must be a function, not ${typeof onError}`);
    using scope = this.#tracker.scope('running for leader', { signal });
    const campaign = (): Promise<Leadership> => this.campaign(value, { ttlMs, signal });
    await leadRepeatedly({ runtime, campaign, lead, onError, stop: scope.signal });
  }

  /** The current leader; `undefined` when there is none. */
  async leader(given: ScopeOptions = {}): Promise<Leader | undefined> {
    const options = checkOptionsOf.leader(given);
    using scope = this.#tracker.scope('reading a leader', options);
    const { first } = await this.#look(scope.signal);
    return first === undefined ? undefined : leaderOf(first);
  }

  /**
   * Yields the current leader and all changes: each leader and each proclamation as it comes, `undefined` whenever nobody leads. A leader
   * that came and went between two reads may be left out; the last one never is. Ends with the signal, by a `CancelledError`.
   */
  async *observe(given: { readonly signal?: AbortSignal | undefined } = {}): AsyncGenerator<Leader | undefined, void> {
    const options = checkOptionsOf.observe(given);
    using scope = this.#tracker.scope('observing an election', options);
    const { signal } = scope;
    for (let isVacant = false; ;) {
      const { first, revision } = await this.#look(signal);
      const fromRevision = revision + 1n;
      if (first !== undefined) {
        isVacant = false;
        yield leaderOf(first);
        yield* this.#follow(first, fromRevision, signal);
      } else {
        if (!isVacant) yield undefined;
        isVacant = true;
        const change = { range: rivalsOf(this.#name, 'exclusive'), type: 'put', fromRevision } as const;
        await awaitChange(this.#options.backend, change, signal, 'observing an election');
      }
    }
  }

  /** Ends campaigns and observers with a `ClosedError` and resigns what was won here; idempotent. */
  close(options?: CloseOptions): Promise<void> {
    return this.#tracker.close(options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Stores the name of a program that has one. The name is only for people, so no campaign waits for it or fails without it. */
  #tellName(leaseId: bigint): void {
    const { backend, keyPrefix, runtime } = this.#options;
    if (!runtime.describeClient?.().name || keyPrefix !== undefined) return;
    const key = Buffer.from(candidatePrefix + leaseId.toString(16));
    backend.put({ key, value: Buffer.from(programName(runtime)), leaseId }).catch((error: unknown) => {
      runtime.logger.debug('the name of a candidate was not stored', { election: this.election, error });
    });
  }

  /** Yields a leader's proclamations from a revision on, until its leadership ends or the history is compacted. */
  async *#follow(leader: KeyValue, startRevision: bigint, signal: AbortSignal): AsyncGenerator<Leader, void> {
    const request = { key: leader.key, startRevision };
    for await (const { type, kv } of eventsOf(this.#options.backend, request, signal, 'observing an election')) {
      if (type === 'delete') return;
      yield leaderOf(kv);
    }
  }

  #look(signal: AbortSignal): ReturnType<typeof firstInLine> {
    const { backend, runtime } = this.#options;
    return callPersistently(runtime, signal, 'reading a leader', (call) => firstInLine(backend, this.#name, call));
  }
}

function leaderOf(kv: KeyValue): Leader {
  return { value: kv.value, text: utf8TextOf(kv.value), fencingToken: kv.createRevision, revision: kv.modRevision };
}
