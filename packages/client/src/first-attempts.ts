// The fast path of every client. Nearly all calls are answered by their first attempt, and a deadline, a signal and a retry loop for each
// would cost more than the store's answer. So a call whose leader is known, and is in this process or connected already, is sent at
// once, and waits in a queue that has one timer. A call with less time left than an attempt may wait there takes the general path.
//
// The fast path decides nothing but success. An attempt that fails, takes long, is cancelled or meets `close` is handed over to the
// general path, as that path's own first attempt. So both paths have one set of rules on what may be repeated.

import { kvrpcpb, type metapb, raft_cmdpb } from '@flotilla/protocol';
import {
  assert,
  DeadlineQueue,
  isAbortSignal,
  onceAborted,
  type QueuedDeadline,
  type Runtime,
} from '@flotilla/runtime';
import type { Admission } from './admission/admission.ts';
import { type AttemptLimits, toMaxWaitField, toWaitField, withinLimits } from './attempt-limits.ts';
import type { RawClientConfig } from './config.ts';
import { CountedRequest } from './counted-request.ts';
import { followLocalCall, type LocalSender, type LocalStore } from './local-store.ts';
import { type CachedRegion, firstChoice } from './region-cache.ts';
import type { RegionDirectory } from './region-directory.ts';
import type { RegionAnswer, RegionCallOptions, RegionRequest, RegionResponse } from './region-request.ts';
import type { CommandOutcome, OpenCommands } from './store-channels.ts';

/** An attempt that the general path takes over. */
export interface FirstAttempt<Response> {
  readonly located: CachedRegion;
  readonly peer: metapb.Peer;
  readonly startMs: number;
  readonly counted: CountedRequest;
  /** The attempt's outcome; if there is none yet, the attempt goes on within the limits. Must be called before `takeOver` returns. */
  finish(limits: AttemptLimits): CommandOutcome<Response> | Promise<CommandOutcome<Response>>;
}

/** Makes the result of a call from a region's answer; may throw. */
export type ResultOf<Request, Response, Result> = (
  response: Response,
  request: RegionRequest<Request, Response>,
  region: metapb.Region,
) => Result;

/** The dependencies of first attempts. */
export interface FirstAttemptsOptions {
  readonly admission: Admission;
  readonly localStore: LocalStore | undefined;
  readonly commandsTo: (storeId: number) => OpenCommands | undefined;
  readonly directory: Pick<RegionDirectory, 'cache'>;
  readonly config: Pick<RawClientConfig, 'attemptTimeoutMs' | 'maxWaitMs' | 'readPreference' | 'requestTimeoutMs'>;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  /** Goes on with a call on the general path. */
  readonly takeOver: <Request, Response extends RegionResponse>(
    request: RegionRequest<Request, Response>,
    options: RegionCallOptions,
    first: FirstAttempt<Response>,
  ) => Promise<RegionAnswer<Response>>;
}

/** What the attempts of one client share. */
interface AttemptParts extends FirstAttemptsOptions {
  /** The header of the latest command. Most commands go to the same region as the one before, and share it. */
  last?: { readonly located: CachedRegion; readonly header: raft_cmdpb.RaftRequestHeader };
}

type WaitingAttempt = { handOver(): void };

/** The first attempts of one client. */
export class FirstAttempts {
  readonly #parts: AttemptParts;
  readonly #waiting: DeadlineQueue<WaitingAttempt>;
  readonly #waitMs: number;

  constructor(options: FirstAttemptsOptions) {
    const { config, runtime } = options;
    this.#waitMs = Math.min(config.attemptTimeoutMs, config.requestTimeoutMs);
    this.#parts = { ...options };
    this.#waiting = new DeadlineQueue(runtime, (attempt) => attempt.handOver());
  }

  /** Hands over all attempts that wait. */
  close(): void {
    this.#waiting.close();
  }

  /** Makes a call; `undefined` when it has to take the general path from its beginning. */
  run<Request, Response extends RegionResponse, Result>(
    resultOf: ResultOf<Request, Response, Result>,
    request: RegionRequest<Request, Response>,
    options: RegionCallOptions,
  ): Promise<Result> | undefined {
    const { commandsTo, config, directory, localStore, runtime } = this.#parts;
    const { isWrite, method, readPreference = config.readPreference } = request;
    const startMs = runtime.clock.monotonicMs();
    const { signal, sinceMs = startMs, timeoutMs = config.requestTimeoutMs } = options;
    // The general path refuses a signal that has aborted, or is none, before anything is sent.
    if (signal !== undefined && (!isAbortSignal(signal) || signal.aborted)) return undefined;
    // The queue has to hand an attempt over before the call's time has ended.
    const hasTime = typeof timeoutMs === 'number' && timeoutMs - (startMs - sinceMs) >= this.#waitMs;
    if (!hasTime || (readPreference === 'any' && !isWrite)) return undefined;
    const located = directory.cache.find(request.key);
    const peer = located && firstChoice(located);
    if (located === undefined || peer === undefined) return undefined;
    const local = peer.storeId === localStore?.storeId ? localStore : undefined;
    const commands = local === undefined ? commandsTo(peer.storeId) : undefined;
    if (local === undefined && commands?.takes(method) !== true) return undefined;
    const attempt = new Attempt(this.#parts, resultOf, request, options, located, peer, startMs);
    return attempt.send(this.#waiting, startMs + this.#waitMs, local, commands);
  }
}

class Attempt<Request, Response extends RegionResponse, Result> implements FirstAttempt<Response>, LocalSender {
  readonly located: CachedRegion;
  readonly peer: metapb.Peer;
  readonly startMs: number;
  readonly #parts: AttemptParts;
  readonly #resultOf: ResultOf<Request, Response, Result>;
  readonly #request: RegionRequest<Request, Response>;
  readonly #options: RegionCallOptions;
  #resolve!: (result: Result | Promise<Result>) => void;
  #commands: OpenCommands | undefined;
  #pending: unknown;
  #counted: CountedRequest | undefined;
  #waiting: DeadlineQueue<WaitingAttempt> | undefined;
  #place: QueuedDeadline<WaitingAttempt> | undefined;
  #onAbort: (() => void) | undefined;
  #hasLeft = false;
  #isGivenUp = false;
  #waitedMs: number | undefined;
  #outcome: CommandOutcome<Response> | undefined;
  /** The listener of the general path, once that has taken over. */
  #passOn: ((outcome: CommandOutcome<Response>) => void) | undefined;

  constructor(
    parts: AttemptParts,
    resultOf: ResultOf<Request, Response, Result>,
    request: RegionRequest<Request, Response>,
    options: RegionCallOptions,
    located: CachedRegion,
    peer: metapb.Peer,
    startMs: number,
  ) {
    this.#parts = parts;
    this.#resultOf = resultOf;
    this.#request = request;
    this.#options = options;
    this.located = located;
    this.peer = peer;
    this.startMs = startMs;
  }

  /** Made when it is first needed, since a request that this process answers at once is never counted. */
  get counted(): CountedRequest {
    this.#counted ??= new CountedRequest(this.#parts.admission, this.#request, this.#request.method.path);
    return this.#counted;
  }

  get maxWaitMs(): number | undefined {
    return this.#parts.config.maxWaitMs;
  }

  onWaited(waitedMs: number): void {
    this.#waitedMs = waitedMs;
  }

  isGone(): boolean {
    return this.#isGivenUp;
  }

  /** Sends the request to the store of this process, or else over `commands`. Without an answer by `endMs` the attempt is handed over. */
  send(
    waiting: DeadlineQueue<WaitingAttempt>,
    endMs: number,
    local: LocalStore | undefined,
    commands: OpenCommands | undefined,
  ): Promise<Result> {
    this.#waiting = waiting;
    this.#commands = commands;
    return new Promise((resolve) => {
      this.#resolve = resolve;
      if (local !== undefined) this.#sendLocally(local);
      else this.#pending = commands?.start(this.#request.method, this.#build(), (outcome) => this.#hear(outcome));
      // A store of this process may have answered already.
      if (this.#outcome !== undefined) return;
      this.counted.goTo(this.located.region);
      this.#place = waiting.add(this, endMs);
      if (this.#options.signal === undefined) return;
      this.#onAbort = this.handOver.bind(this);
      onceAborted(this.#options.signal, this.#onAbort);
    });
  }

  handOver(): void {
    this.#leave();
    const answer = this.#parts.takeOver(this.#request, this.#options, this);
    this.#resolve(answer.then(({ region, response }) => this.#resultOf(response, this.#request, region)));
  }

  finish(limits: AttemptLimits): CommandOutcome<Response> | Promise<CommandOutcome<Response>> {
    if (this.#outcome !== undefined) return this.#outcome;
    return withinLimits<CommandOutcome<Response>>(this.#parts.runtime, limits, (hear) => {
      this.#passOn = hear;
      return () => {
        this.#isGivenUp = true;
        return this.#commands?.giveUp(this.#pending);
      };
    });
  }

  #build(): Request {
    const { located, peer } = this;
    const { region } = located;
    const { id: regionId, regionEpoch } = region;
    const { sinceMs = this.startMs, timeoutMs = this.#parts.config.requestTimeoutMs } = this.#options;
    const maxExecutionDurationMs = toWaitField(timeoutMs - (this.startMs - sinceMs));
    const maxWaitMs = toMaxWaitField(this.maxWaitMs);
    const context = kvrpcpb.Context.create({ regionId, regionEpoch, peer, maxExecutionDurationMs, maxWaitMs });
    return this.#request.build(context, region);
  }

  #sendLocally(store: LocalStore): void {
    const request = this.#request;
    const command = store.execute && request.toCommand?.();
    if (command === undefined) {
      const answer = store.call(request.method.path, this.#build(), this);
      if (answer === undefined) this.#hear('unsupported');
      else followLocalCall<Response>(answer, (outcome) => this.#hear(outcome));
      return;
    }
    store.execute?.(
      { header: this.#header(), requests: [command], adminRequest: undefined },
      ({ response }) => {
        this.#hear({ type: 'answered', response: this.#request.fromCommand?.(response) as Response });
      },
      this,
    );
  }

  #header(): raft_cmdpb.RaftRequestHeader {
    const { located, peer } = this;
    if (this.#parts.last?.located !== located) {
      const { id: regionId, regionEpoch } = located.region;
      this.#parts.last = { located, header: raft_cmdpb.RaftRequestHeader.create({ regionId, regionEpoch, peer }) };
    }
    return this.#parts.last.header;
  }

  #hear(outcome: CommandOutcome<Response>): void {
    this.#outcome = outcome;
    if (this.#passOn !== undefined) this.#passOn(outcome);
    else if (outcome === 'unsupported' || outcome.type !== 'answered') this.handOver();
    else if (outcome.response.regionError !== undefined) this.handOver();
    else this.#succeed(outcome.response, outcome.waitedMs ?? this.#waitedMs);
  }

  #succeed(response: Response, waitedMs: number | undefined): void {
    if (this.#parts.localStore?.isAlone !== true) this.#parts.admission.noteTrip(this.startMs);
    this.#counted?.noteAnswer(response, this.startMs, waitedMs);
    this.#counted?.end(response);
    this.#leave();
    try {
      this.#resolve(this.#resultOf(response, this.#request, this.located.region));
    } catch (error) {
      this.#resolve(Promise.reject(error));
    }
  }

  #leave(): void {
    assert(!this.#hasLeft, 'a first attempt either succeeds or is handed over, and only once');
    this.#hasLeft = true;
    if (this.#place !== undefined) this.#waiting?.delete(this.#place);
    if (this.#onAbort !== undefined) this.#options.signal?.removeEventListener('abort', this.#onAbort);
  }
}
