import { kvrpcpb, type metapb } from '@flotilla/protocol';
import { isOverloaded, keepProcessAlive, lacksDescriptors, type Runtime } from '@flotilla/runtime';
import { Admission, type CallKind } from './admission/admission.ts';
import type { AdmissionErrors } from './admission/wait-queue.ts';
import { type AttemptLimits, toMaxWaitField, toWaitField } from './attempt-limits.ts';
import { CallDeadline, timeIsOver } from './call-deadline.ts';
import { isTooLarge, reasonOf, refusedError } from './call-failure.ts';
import {
  CancelledError,
  type ClientError,
  ClosedError,
  DamagedDataError,
  DeadlineExceededError,
  InvalidArgumentError,
  OutcomeUnknownError,
  overloadedError,
  RegionRefusalError,
  RejectedError,
  UnavailableError,
} from './client-error.ts';
import type { CommandStream } from './command-stream.ts';
import type { RawClientConfig } from './config.ts';
import { CountedRequest, singleWrites } from './counted-request.ts';
import { type FirstAttempt, FirstAttempts, type ResultOf } from './first-attempts.ts';
import { LateAnswerError, whileWorthWaiting } from './late-answer.ts';
import type { LeaderReads, LocalStore } from './local-store.ts';
import { during } from './observe/call-record.ts';
import { type CachedRegion, firstChoice } from './region-cache.ts';
import type { RegionDirectory } from './region-directory.ts';
import { describeRefusal, learnFromRefusal } from './region-refusal.ts';
import type { RegionAnswer, RegionCallOptions, RegionRequest, RegionResponse } from './region-request.ts';
import { ReplicaChoice } from './replica-choice.ts';
import { pauseAfterOverload, pauseBeforeRetry } from './retry-pause.ts';
import type { AttemptOutcome, StoreChannels } from './store-channels.ts';

/** A region that the store of this process leads, as far as the client knows. */
export interface LocalLeader {
  readonly reads: LeaderReads;
  readonly region: metapb.Region;
  readonly context: kvrpcpb.Context;
}

/** The dependencies of calls. */
export interface RegionCallerOptions {
  readonly directory: RegionDirectory;
  readonly channels: StoreChannels;
  readonly config: RawClientConfig;
  readonly runtime: Runtime;
  /** A store of this process, for first attempts. */
  readonly localStore?: LocalStore | undefined;
  /** Connections for first attempts at other stores. Defaults to those of `channels`. */
  readonly commandsTo?: ((storeId: number) => CommandStream | undefined) | undefined;
  /** Hears of each call that has to wait for admission. */
  readonly onCallWaits?: (() => void) | undefined;
}

/** How one round of a call ended: with an answer, for good, or to be repeated. */
type Round<Response> =
  | { readonly type: 'done'; readonly answer: RegionAnswer<Response> }
  | { readonly type: 'failed'; readonly error: ClientError }
  | { readonly type: 'retry'; readonly isAtOnce: boolean; readonly error: ClientError; readonly isInDoubt?: boolean };

/** A region with the peer that an attempt went to. `isReplica` says that the peer was chosen as any replica, not as the leader. */
interface AskedPeer extends CachedRegion {
  readonly leader: metapb.Peer;
  readonly isReplica: boolean;
}

/** A store that is alone has a failed disk when it leaves a write without an answer for this long after the write's deadline. */
const hungDiskMs = 60_000;

/** This many small calls fill the batches of a store, and end well within the default timeout on a slow machine. */
const defaultCallsAtOnce = 256;

const admissionErrors: AdmissionErrors = {
  timeout: (message) => new DeadlineExceededError(message),
  cancelled: (cause) => new CancelledError('the caller gave up', { cause }),
  closed: () => new ClosedError('the client was closed'),
};

const noOptions: RegionCallOptions = {};
const singleRead: CallKind = { line: 'reads', isRequestsOnly: true };

/** The `ResultOf` that gives the answer with its region. */
export const answerOf = <Response>(response: Response, _request: unknown, region: metapb.Region) => ({
  response,
  region,
});

/**
 * Sends requests to the regions of their keys: finds the region and its leader, follows what the stores answer, and retries
 * within the call's time. Most calls end on the fast path of `FirstAttempts`; this class is the general path.
 *
 * Invariant: a write is repeated only when every earlier attempt certainly took no effect, unless `retryUnknownWrites`.
 */
export class RegionCaller {
  /** Admits the calls of the program. A request counts there, but does not wait there by itself, since it may be a later part of a call. */
  readonly admission: Admission;
  readonly #options: RegionCallerOptions;
  readonly #replicas: ReplicaChoice;
  readonly #first: FirstAttempts;
  readonly #underWay = new Set<CallDeadline>();
  /** Ends the wait of each write that outlasts its deadline. */
  readonly #awaited = new Map<CallDeadline, AbortController>();
  #isClosed = false;

  constructor(options: RegionCallerOptions) {
    this.#options = options;
    this.#replicas = new ReplicaChoice(options.runtime.clock);
    const { channels, config, directory, localStore, runtime } = options;
    const { callsAtOnce = defaultCallsAtOnce, maxWaitMs, requestTimeoutMs: timeoutMs } = config;
    const writesTo = (key: Uint8Array) => {
      const known = directory.cache.find(key);
      return known && this.admission.workload.destinationOf(known.region, singleWrites);
    };
    const { onCallWaits } = options;
    const onRefused = (calls: number) => channels.noteRefusedCalls?.(calls);
    this.admission = new Admission({ runtime, callsAtOnce, maxWaitMs, timeoutMs, onCallWaits, onRefused, writesTo });
    this.#first = new FirstAttempts({
      admission: this.admission,
      directory,
      commandsTo: options.commandsTo ?? ((storeId) => channels.commandsTo?.(storeId)),
      config,
      localStore,
      runtime,
      takeOver: (request, callOptions, first) => this.#callInTime(request, callOptions, first),
    });
  }

  /** Whether a store of this process may answer reads in the call itself. */
  get hasLeaderReads(): boolean {
    return this.#options.localStore?.leaderReads !== undefined && !this.#isClosed;
  }

  /** The reads of the store of this process, if that is known to lead the region of a key. */
  localLeaderOf(key: Uint8Array): LocalLeader | undefined {
    const { directory, localStore } = this.#options;
    const reads = this.#isClosed ? undefined : localStore?.leaderReads;
    const located = reads && directory.cache.find(key);
    const peer = located && firstChoice(located);
    if (reads === undefined || located === undefined || peer?.storeId !== localStore?.storeId) return undefined;
    const { region } = located;
    const context = kvrpcpb.Context.create({ regionId: region.id, regionEpoch: region.regionEpoch, peer });
    return { reads, region, context };
  }

  /** Ends the calls under way and refuses new ones. */
  close(): void {
    this.#isClosed = true;
    this.admission.close();
    // The attempts that are handed over end with the other calls.
    this.#first.close();
    for (const deadline of this.#underWay) deadline.end(new ClosedError('the client was closed'));
    for (const wait of this.#awaited.values()) wait.abort(new ClosedError('the client was closed'));
  }

  /** @throws {ClientError} with the code that tells how the call ended. */
  call<Request, Response extends RegionResponse>(
    request: RegionRequest<Request, Response>,
    options?: RegionCallOptions,
  ): Promise<RegionAnswer<Response>> {
    return this.callFor(answerOf, request, options);
  }

  /** As `callFor`, for a request that is a whole call of the program, and so first waits for admission. */
  admitAndCall<Request, Response extends RegionResponse, Result>(
    resultOf: ResultOf<Request, Response, Result>,
    request: RegionRequest<Request, Response>,
    options: RegionCallOptions | undefined,
    weight = request.weight ?? 1,
  ): Promise<Result> {
    if (this.admission.hasRoom) return this.callFor(resultOf, request, options);
    return this.admission.run(
      weight,
      options,
      admissionErrors,
      ({ sinceMs }) => this.callFor(resultOf, request, since(sinceMs, options)),
      request.isWrite ? { line: 'writes', key: () => request.key, isRequestsOnly: true } : singleRead,
    );
  }

  /** As `call`, but resolves with what `resultOf` makes of the answer, which saves the caller a promise. */
  callFor<Request, Response extends RegionResponse, Result>(
    resultOf: ResultOf<Request, Response, Result>,
    request: RegionRequest<Request, Response>,
    options: RegionCallOptions = noOptions,
  ): Promise<Result> {
    if (this.#isClosed) return Promise.reject(new ClosedError('the client was closed'));
    const fast = this.#first.run(resultOf, request, options);
    return during(
      'leader',
      fast ?? this.#callInTime(request, options).then(({ region, response }) => resultOf(response, request, region)),
    );
  }

  async #callInTime<Request, Response extends RegionResponse>(
    request: RegionRequest<Request, Response>,
    options: RegionCallOptions,
    first?: FirstAttempt<Response>,
  ): Promise<RegionAnswer<Response>> {
    const deadline = new CallDeadline(this.#options, options, options.sinceMs ?? first?.startMs);
    this.#underWay.add(deadline);
    // A store of this process does not keep the process alive. The timer of the call's deadline does, or else this one.
    const { localStore, runtime } = this.#options;
    const isUntimed = localStore !== undefined && !Number.isFinite(deadline.limitMs);
    const keepAlive = isUntimed ? keepProcessAlive(runtime.timers) : undefined;
    const counted = first?.counted ?? new CountedRequest(this.admission, request, request.method.path);
    try {
      const answer = await this.#repeat(request, deadline, counted, first);
      counted.end(answer.response);
      return answer;
    } finally {
      counted.end();
      keepAlive?.cancel();
      this.#underWay.delete(deadline);
      this.#awaited.delete(deadline);
      deadline.dispose();
    }
  }

  async #repeat<Request, Response extends RegionResponse>(
    request: RegionRequest<Request, Response>,
    deadline: CallDeadline,
    counted: CountedRequest,
    first: FirstAttempt<Response> | undefined,
  ): Promise<RegionAnswer<Response>> {
    const { config } = this.#options;
    /** The first attempt whose effect is unknown; from then on the call can only succeed or end as unknown. */
    let unknownOutcome: OutcomeUnknownError | undefined;
    let last: ClientError | undefined;
    /** A refusal that has only pointed to another peer or region, and so tells less than any other failure. */
    let redirection: ClientError | undefined;
    let pauses = 0;
    let isInDoubt = false;
    for (let attempt = 0; attempt < config.maxAttempts; attempt += 1) {
      // An attempt that was sent is judged even if the time is over, since it may have taken effect.
      let round = attempt === 0 && first !== undefined ? await this.#finish(request, first, deadline) : undefined;
      if (round === undefined && deadline.ended !== undefined) break;
      round ??= await this.#round(request, attempt, deadline, counted);
      if (round.type === 'done') return round.answer;
      if (round.type === 'failed') throw unknownOutcome ?? round.error;
      isInDoubt ||= round.isInDoubt === true && mayWrite(request);
      if (isOverloaded(round.error)) {
        last = round.error;
        if (await pauseAfterOverload(round.error, deadline, this.admission, isInDoubt, this.#options)) continue;
        throw unknownOutcome ?? round.error;
      }
      if (round.isAtOnce) redirection = round.error;
      // Earlier failures tell more than that the time has passed, unless the call has only found its way.
      else if (round.error !== deadline.ended) last = round.error;
      else if (pauses === 0) redirection = undefined;
      if (round.error instanceof OutcomeUnknownError) {
        unknownOutcome ??= round.error;
        if (!config.retryUnknownWrites) throw unknownOutcome;
      }
      // Learning better twice in a row is normal, as after a split; a longer row is stores that disagree.
      if (round.isAtOnce && attempt - pauses < 3) continue;
      const pause = () => pauseBeforeRetry(pauses, deadline, this.#options);
      await (counted.destination?.retries.take(deadline, pause) ?? pause());
      pauses += 1;
    }
    throw unknownOutcome ?? ended(request.name, deadline, last ?? redirection);
  }

  /** Ends an attempt of the fast path; `undefined` when the store does not take the request that way. */
  async #finish<Request, Response extends RegionResponse>(
    request: RegionRequest<Request, Response>,
    first: FirstAttempt<Response>,
    deadline: CallDeadline,
  ): Promise<Round<Response> | undefined> {
    const { located, peer, startMs } = first;
    const asked = { region: located.region, leader: peer, isReplica: false };
    const { signal, timeoutMs: limitMs } = this.#attemptLimits(request, deadline);
    const timeoutMs = limitMs && Math.max(0, startMs + limitMs - this.#options.runtime.clock.monotonicMs());
    const outcome = await this.#attempt(asked, { signal, timeoutMs }, (limits) => first.finish(limits));
    if (outcome === 'unsupported') return undefined;
    if (outcome.type === 'answered') first.counted.noteAnswer(outcome.response, startMs, outcome.waitedMs);
    else if (!this.#isMerelySlow(asked, deadline)) this.#options.channels.doubt(peer.storeId);
    return this.#weigh(request, outcome, asked, deadline);
  }

  async #round<Request, Response extends RegionResponse>(
    request: RegionRequest<Request, Response>,
    attempt: number,
    deadline: CallDeadline,
    counted: CountedRequest,
  ): Promise<Round<Response>> {
    const { directory, channels, config } = this.#options;
    counted.goTo(directory.cache.find(request.key)?.region);
    let located: CachedRegion | undefined;
    try {
      located = await directory.locate(request.key, deadline.signal);
    } catch (cause) {
      return later(
        deadline.ended ?? new UnavailableError(`${request.name}: the scheduler did not tell the region`, { cause }),
      );
    }
    // What a replica could not answer, the leader can, or knows why not.
    const { readPreference = config.readPreference } = request;
    const mayChoose = attempt === 0 && !request.isWrite && readPreference === 'any';
    const replica = mayChoose && located !== undefined ? this.#replicas.next(located.region) : undefined;
    const peer = replica ?? (located === undefined ? undefined : firstChoice(located));
    if (located === undefined || peer === undefined) {
      return later(new UnavailableError(`${request.name}: the scheduler knows no region for the key yet`));
    }
    const { region } = located;
    counted.goTo(region);
    const { id: regionId, regionEpoch } = region;
    // After a pause of the process the time can be over before its timer has fired. A limit of 0 allows one attempt.
    if (mayWrite(request) && (deadline.ended !== undefined || (deadline.limitMs > 0 && deadline.remainingMs === 0))) {
      deadline.end(timeIsOver(deadline));
      return later(deadline.ended as ClientError);
    }
    const asked = { region, leader: peer, isReplica: replica !== undefined };
    const sentMs = this.#options.runtime.clock.monotonicMs();
    const outcome = await this.#attempt(asked, this.#attemptLimits(request, deadline), ({ signal, timeoutMs }) => {
      const context = kvrpcpb.Context.create({
        regionId,
        regionEpoch,
        peer,
        replicaRead: asked.isReplica,
        maxExecutionDurationMs: toWaitField(Math.min(timeoutMs ?? Number.POSITIVE_INFINITY, deadline.remainingMs)),
        maxWaitMs: toMaxWaitField(config.maxWaitMs),
      });
      return channels.attempt(peer.storeId, request.method, request.build(context, region), signal, timeoutMs);
    });
    if (outcome.type === 'answered') counted.noteAnswer(outcome.response, sentMs, outcome.waitedMs);
    return this.#weigh(request, outcome, asked, deadline);
  }

  /** Makes an attempt within its limits, and beyond its time while a second copy of the request would be of no use. */
  #attempt<Outcome>(
    { isReplica, leader, region }: AskedPeer,
    limits: AttemptLimits,
    attempt: (limits: AttemptLimits) => Outcome | Promise<Outcome>,
  ): Outcome | Promise<Outcome> {
    const { channels, localStore, runtime } = this.#options;
    const { signal, timeoutMs: lateMs } = limits;
    if (lateMs === undefined || isReplica || localStore?.isAlone === true || channels.isAnswering === undefined)
      return attempt(limits);
    const store = {
      leads: () => this.#stillLeads(region, leader),
      isAnswering: () => channels.isAnswering?.(leader.storeId) === true,
    };
    return whileWorthWaiting({ lateMs, signal, timers: runtime.timers }, store, (own) =>
      attempt({ signal: own, timeoutMs: undefined }),
    );
  }

  /** Whether a call has ended while its store answers others. Looking for another leader then would only add to the load. */
  #isMerelySlow({ leader }: AskedPeer, deadline: CallDeadline): boolean {
    return deadline.ended !== undefined && this.#options.channels.isAnswering?.(leader.storeId) === true;
  }

  /**
   * An attempt that may not be repeated has no limit of its own: giving it up would leave its outcome unknown. The others get more time as
   * their call goes on, so that a slow store is sent few copies of a request.
   */
  #attemptLimits(request: RequestKind, deadline: CallDeadline): AttemptLimits {
    const { config, localStore } = this.#options;
    const { signal } = deadline;
    if (localStore?.isAlone === true) {
      if (!mayWrite(request)) return { signal, timeoutMs: undefined };
      const timeoutMs = deadline.limitMs + hungDiskMs;
      const wait = new AbortController();
      this.#awaited.set(deadline, wait);
      return { signal: wait.signal, timeoutMs: Number.isFinite(timeoutMs) ? timeoutMs : undefined };
    }
    if (request.isWrite && !config.retryUnknownWrites) return { signal, timeoutMs: undefined };
    return { signal, timeoutMs: Math.max(config.attemptTimeoutMs, deadline.spentMs / 2) };
  }

  #weigh<Request, Response extends RegionResponse>(
    request: RegionRequest<Request, Response>,
    outcome: AttemptOutcome<Response>,
    asked: AskedPeer,
    deadline: CallDeadline,
  ): Round<Response> {
    const { storeId } = asked.leader;
    switch (outcome.type) {
      case 'answered':
        return this.#judge(request, outcome.response, asked);
      case 'refused': {
        const error = refusedError(request.name, outcome);
        // A server that does not know the call may be another program, at the address of a store that is gone.
        if (error instanceof RejectedError) this.#avoid(asked);
        return { type: 'failed', error };
      }
      case 'notSent':
        this.#avoid(asked);
        return later(
          deadline.ended ??
            new UnavailableError(
              `${request.name}: store ${storeId} cannot be reached${reasonOf(outcome.cause)}`,
              outcome,
            ),
        );
      case 'broken':
        request.onUnknownOutcome?.();
        if (!request.isWrite && isTooLarge(outcome.cause)) {
          // It would be as large from any other replica.
          const text = `${request.name}: ${(outcome.cause as Error).message}`;
          return { type: 'failed', error: new RejectedError(text, { cause: outcome.cause }) };
        }
        if (!mayWrite(request) && lacksDescriptors(outcome.cause)) {
          // The store is alive and goes on leading, so only a short shortage is worth a wait.
          const text = `${request.name}: store ${storeId} cannot read its data, because its process has too many open files`;
          const error = new UnavailableError(text, { cause: outcome.cause });
          return deadline.spentMs < this.#options.config.attemptTimeoutMs ? later(error) : { type: 'failed', error };
        }
        if (!this.#isMerelySlow(asked, deadline)) this.#avoid(asked);
        else if (!asked.isReplica) void this.#avoidIfReplaced(asked);
        return laterInDoubt(brokenError(request, storeId, deadline, outcome.cause));
    }
  }

  /** A store of this process always counts as answering. If it hangs, only the scheduler can tell that the region has another leader. */
  async #avoidIfReplaced(asked: AskedPeer): Promise<void> {
    if ((await this.#stillLeads(asked.region, asked.leader)) === false) this.#avoid(asked);
  }

  /** Whether the scheduler names this peer as the region's leader; `undefined` if the scheduler names none. */
  #stillLeads(region: metapb.Region, peer: metapb.Peer): Promise<boolean | undefined> {
    return this.#options.directory.leaderOf(region).then((named) => named && named.id === peer.id);
  }

  #avoid({ region, leader: peer, isReplica }: AskedPeer): void {
    if (isReplica) this.#replicas.rest(peer.storeId);
    this.#options.directory.cache.avoid(region.id, peer);
  }

  #judge<Request, Response extends RegionResponse>(
    request: RegionRequest<Request, Response>,
    response: Response,
    asked: CachedRegion,
  ): Round<Response> {
    const { directory, channels } = this.#options;
    const { regionError } = response;
    if (regionError === undefined) return { type: 'done', answer: { response, region: asked.region } };
    if (regionError.dataDamaged !== undefined) {
      return { type: 'failed', error: new DamagedDataError(request.name, regionError.message) };
    }
    const advice = learnFromRefusal(regionError, asked, directory.cache, (storeId) => channels.doubt(storeId));
    const text = `${request.name}: ${describeRefusal(regionError, asked.region.id)}`;
    const refusal = new RegionRefusalError(text, regionError);
    // The caller waits for a reservation as for a lock, without a request that admission would count.
    if (regionError.serverIsBusy?.claim !== undefined) return { type: 'failed', error: refusal };
    const { retryAfterMs } = regionError.serverIsBusy ?? {};
    if (retryAfterMs !== undefined) return later(overloadedError(text, retryAfterMs, { cause: refusal }));
    switch (advice) {
      case 'retryNow':
        return { type: 'retry', isAtOnce: true, error: refusal };
      case 'retryLater':
        return later(refusal);
      case 'invalid':
        return {
          type: 'failed',
          error: new InvalidArgumentError(`${text}: ${regionError.message}`, { cause: refusal }),
        };
      case 'unknown':
        request.onUnknownOutcome?.();
        return laterInDoubt(request.isWrite ? new OutcomeUnknownError(text, { cause: refusal }) : refusal);
    }
  }
}

type RequestKind = Pick<RegionRequest<never, never>, 'isWrite' | 'onUnknownOutcome'>;

/** A transaction's writes may be repeated, and are told from reads by their care for unknown outcomes. */
function mayWrite({ isWrite, onUnknownOutcome }: RequestKind): boolean {
  return isWrite || onUnknownOutcome !== undefined;
}

/** The options of a call whose time has run since `sinceMs`, if it has had to wait. */
function since(sinceMs: number | undefined, options: RegionCallOptions | undefined): RegionCallOptions | undefined {
  return sinceMs === undefined ? options : { signal: options?.signal, timeoutMs: options?.timeoutMs, sinceMs };
}

function later(error: ClientError): Round<never> {
  return { type: 'retry', isAtOnce: false, error };
}

/** As `later`, after an attempt that may have taken effect. */
function laterInDoubt(error: ClientError): Round<never> {
  return { type: 'retry', isAtOnce: false, error, isInDoubt: true };
}

function brokenError(
  request: { readonly name: string; readonly isWrite: boolean },
  storeId: number,
  deadline: CallDeadline,
  cause: unknown,
): ClientError {
  if (!request.isWrite) {
    const end = cause instanceof LateAnswerError ? undefined : deadline.ended;
    return end ?? new UnavailableError(`${request.name}: store ${storeId} did not answer`, { cause });
  }
  const text = `${request.name}: sent to store ${storeId}, whose answer never came; it may or may not have been applied`;
  const { ended: end } = deadline;
  return new OutcomeUnknownError(end === undefined ? text : `${text} (${end.message})`, { cause: end ?? cause });
}

/** The error for a call that has run out of time or attempts. The last failure is preferred, as it says what the call has waited for. */
function ended(name: string, deadline: CallDeadline, last: ClientError | undefined): ClientError {
  const { ended: reason } = deadline;
  if (reason === undefined) return last ?? new UnavailableError(`${name}: no attempt was made`);
  if (!(reason instanceof DeadlineExceededError)) return reason;
  if (last === undefined)
    return new DeadlineExceededError(`${reason.message}: no answer came to its request "${name}"`);
  if (isOverloaded(last)) return last;
  // A new error, because the stack of the old one, which is what Node prints, would not name the time.
  const text = `${last.message}; ${reason.message}`;
  if (last instanceof RegionRefusalError) return new RegionRefusalError(text, last.regionError);
  return new UnavailableError(text, last.cause === undefined ? undefined : { cause: last.cause });
}
