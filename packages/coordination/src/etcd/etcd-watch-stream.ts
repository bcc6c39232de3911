import { etcdserverpb } from '@flotilla/protocol';
import { grpcStatus, type OpenStream, statusError } from '@flotilla/rpc';
import type { Runtime, TimerHandle } from '@flotilla/runtime';
import { revisionOf } from '../backend/wire-message.ts';
import { callHeaders, openWatchCall } from './etcd-call.ts';
import type { EtcdRoute } from './etcd-connection.ts';
import { EndpointError } from './etcd-endpoint.ts';
import { etcdFailure } from './etcd-failure.ts';
import { ProgressRounds, requestsPerRound } from './progress-rounds.ts';
import { type Delivery, WatchInbox } from './watch-inbox.ts';

/** After this long without a response the server is asked for a sign of life; each answer is one. */
const silenceMs = 5000;
/** How long a watch waits for progress before the watches that keep the stream busy have to move to another. */
const starvedMs = 500;
/** The id in the answer to a request for progress. */
const noWatch = -1n;

/** A watch's place on a stream. The last delivery is an `end`, also after `leave`. */
export interface Subscription {
  readonly route: EtcdRoute;
  take(): Promise<Delivery>;
  /** Asks for a delivery of progress up to `revision` at least. */
  wantProgress(revision: bigint): void;
  leave(): void;
}

interface Member {
  readonly request: etcdserverpb.WatchCreateRequest;
  readonly inbox: WatchInbox;
  /** Given by the server when it has created the watch. */
  id?: bigint;
}

/**
 * One gRPC stream that carries many watches, as in etcd's own client. It closes with its last watch.
 *
 * Invariants:
 * - At most one creation is unanswered, since only its order tells which watch the answer is for, and etcd's proxy keeps no order.
 * - The stream is always read, so that no reader holds up another watch.
 */
export class EtcdWatchStream {
  readonly route: EtcdRoute;
  readonly #runtime: Runtime;
  readonly #timeoutMs: number;
  readonly #call: OpenStream<etcdserverpb.WatchRequest>;
  readonly #members = new Set<Member>();
  /** The members whose creation has not been sent, the oldest first. */
  readonly #waiting = new Set<Member>();
  readonly #created = new Map<bigint, Member>();
  /** The members that want progress, the oldest wish first. */
  readonly #wishes = new Map<Member, { readonly revision: bigint; readonly sinceMs: number }>();
  readonly #rounds: ProgressRounds;
  #creating: { readonly member: Member; readonly sinceMs: number } | undefined;
  #heardAtMs: number;
  /** When a sign of life was asked for that has not come yet. */
  #askedAtMs: number | undefined;
  #timer: TimerHandle | undefined;
  #isClosed = false;

  /** @param timeoutMs How long the server may take for an answer. @throws if the route's connection takes no more calls. */
  constructor(route: EtcdRoute, runtime: Runtime, timeoutMs: number) {
    this.route = route;
    this.#runtime = runtime;
    this.#timeoutMs = timeoutMs;
    this.#heardAtMs = this.#nowMs();
    this.#rounds = new ProgressRounds(this.#heardAtMs);
    this.#call = openWatchCall(route.client, callHeaders(route.token), {
      onMessage: (response) => this.#receive(response),
      onEnd: (failure) =>
        this.#fail(failure?.cause ?? statusError(grpcStatus.UNAVAILABLE, 'the server ended the watch stream')),
    });
  }

  /** The number of watches; 0 once the stream has closed. */
  get size(): number {
    return this.#members.size;
  }

  /** Whether a watch has long waited for the quiet that progress needs. */
  get isStarved(): boolean {
    const [oldest] = this.#wishes.values();
    return oldest !== undefined && this.#nowMs() - oldest.sinceMs >= starvedMs;
  }

  /** Has the server create a watch. The first delivery is its answer, unless the stream ends before. */
  subscribe(request: etcdserverpb.WatchCreateRequest): Subscription {
    const member: Member = { request, inbox: new WatchInbox() };
    this.#members.add(member);
    this.#waiting.add(member);
    this.#createNext();
    return {
      route: this.route,
      take: () => member.inbox.take(),
      wantProgress: (revision) => this.#want(member, revision),
      leave: () => this.#drop(member),
    };
  }

  /** Ends the stream. Its watches go on elsewhere. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#call.cancel();
    for (const member of this.#members) this.#drop(member);
  }

  #createNext(): void {
    const [member] = this.#waiting;
    if (member === undefined || this.#creating !== undefined) return;
    this.#waiting.delete(member);
    this.#creating = { member, sinceMs: this.#nowMs() };
    this.#send({ createRequest: member.request });
    this.#schedule();
  }

  #want(member: Member, revision: bigint): void {
    if (!this.#members.has(member)) return;
    this.#wishes.set(member, { revision, sinceMs: this.#wishes.get(member)?.sinceMs ?? this.#nowMs() });
    this.#schedule();
  }

  #drop(member: Member, error?: unknown): void {
    if (!this.#members.delete(member)) return;
    this.#waiting.delete(member);
    this.#wishes.delete(member);
    member.inbox.push({ type: 'end', error });
    if (this.#members.size === 0) this.close();
    if (member.id === undefined) return;
    this.#created.delete(member.id);
    // etcd keeps even a watch that it has reported as compacted until it is cancelled.
    this.#send({ cancelRequest: { watchId: member.id } });
  }

  #receive(response: etcdserverpb.WatchResponse): void {
    this.#heardAtMs = this.#nowMs();
    this.#askedAtMs = undefined;
    this.route.endpoint.heard();
    if (response.created || response.events.length > 0) this.#rounds.disturb(this.#heardAtMs);
    if (response.created) this.#takeCreation(response);
    else if (response.watchId !== noWatch) this.#takeResponse(response);
    else if (!response.canceled) this.#takeProgress(revisionOf(response));
  }

  #takeCreation(response: etcdserverpb.WatchResponse): void {
    const member = this.#creating?.member;
    const { canceled, watchId } = response;
    this.#creating = undefined;
    if (member !== undefined && this.#members.has(member)) {
      member.inbox.push({ type: 'response', response });
      // The id in a refusal may be that of another watch.
      if (canceled) this.#drop(member);
      else {
        member.id = watchId;
        this.#created.set(watchId, member);
      }
    } else if (!canceled) this.#send({ cancelRequest: { watchId } });
    this.#createNext();
  }

  #takeResponse(response: etcdserverpb.WatchResponse): void {
    const member = this.#created.get(response.watchId);
    if (member === undefined) return;
    if (member.inbox.isFull) {
      this.#drop(member);
      return;
    }
    const last = response.events.at(-1);
    if (last === undefined && !response.canceled && !response.fragment) {
      // Flotilla's server tells each watch its own progress while they stand at different revisions.
      this.#tell(member, revisionOf(response));
      return;
    }
    member.inbox.push({ type: 'response', response });
    if (response.canceled) this.#drop(member);
    else if (!response.fragment) {
      this.#tell(member, last?.kv?.modRevision ?? 0n);
      // A watch with fresh events can resume anywhere, whereas the start of an idle one may be compacted.
      if (!this.#wishes.has(member) && this.isStarved) this.#drop(member);
    }
  }

  #takeProgress(revision: bigint): void {
    const seen = this.#rounds.answered(revision, this.#heardAtMs);
    if (seen !== undefined) for (const member of this.#created.values()) this.#tell(member, seen);
    this.#schedule();
  }

  /** Fulfils the member's wish for progress, if `revision` is enough for it. */
  #tell(member: Member, revision: bigint): void {
    const wish = this.#wishes.get(member);
    if (wish === undefined || revision < wish.revision) return;
    this.#wishes.delete(member);
    if (member.inbox.isFull) this.#drop(member);
    else member.inbox.push({ type: 'progress', revision });
  }

  /** Responses that only put a due time off do not move the timer; `#act` looks again. */
  #schedule(): void {
    this.#timer?.cancel();
    if (this.#isClosed) return;
    const { giveUpAtMs, askAtMs, roundAtMs } = this.#dueTimes();
    const delayMs = Math.max(0, Math.min(giveUpAtMs, askAtMs, roundAtMs) - this.#nowMs());
    this.#timer = this.#runtime.timers.after(Math.min(delayMs, silenceMs), () => this.#act());
  }

  #dueTimes(): { readonly giveUpAtMs: number; readonly askAtMs: number; readonly roundAtMs: number } {
    const never = Number.POSITIVE_INFINITY;
    return {
      giveUpAtMs: Math.min(this.#creating?.sinceMs ?? never, this.#askedAtMs ?? never) + this.#timeoutMs,
      askAtMs: this.#askedAtMs === undefined ? this.#heardAtMs + silenceMs : never,
      roundAtMs: this.#wishes.size > 0 ? this.#rounds.dueAtMs : never,
    };
  }

  #act(): void {
    const nowMs = this.#nowMs();
    const { giveUpAtMs, askAtMs, roundAtMs } = this.#dueTimes();
    if (nowMs >= giveUpAtMs) this.#fail(new EndpointError('the stream is silent'));
    else if (nowMs >= askAtMs) {
      this.#askedAtMs = nowMs;
      this.#send({ progressRequest: {} });
    } else if (nowMs >= roundAtMs) {
      this.#rounds.begin(nowMs);
      for (let request = 0; request < requestsPerRound; request += 1) this.#send({ progressRequest: {} });
    }
    this.#schedule();
  }

  #fail(error: unknown): void {
    if (this.#isClosed) return;
    const { endpoint } = this.route;
    const { type, error: told } = etcdFailure(error);
    this.#runtime.logger.debug('a watch stream of etcd broke', { endpoint: endpoint.address, error });
    if (error instanceof EndpointError) endpoint.unanswered();
    else if (type !== 'refused' && type !== 'token') endpoint.markFailed();
    // One request, such as a key that is too long, can end the stream. The other watches are not at fault then.
    const isOfOne = told.code === 'invalidArgument';
    const blamed = [...this.#members].filter((member) => !isOfOne || member === this.#creating?.member);
    for (const member of blamed) {
      this.#members.delete(member);
      member.inbox.push({ type: 'end', error });
    }
    this.close();
  }

  #send(request: Partial<etcdserverpb.WatchRequest>): void {
    if (!this.#isClosed) this.#call.write(etcdserverpb.WatchRequest.create(request));
  }

  #nowMs(): number {
    return this.#runtime.clock.monotonicMs();
  }
}
