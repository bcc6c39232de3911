import { type MethodDefinition, schedulerpb } from '@flotilla/protocol';
import { Connection, type OpenStream, type StreamEvents } from '@flotilla/rpc';
import { LinkWatcher } from '@flotilla/rpc/client';
import { Deadline, type Links, pauseAfter, type Runtime, retryPolicies } from '@flotilla/runtime';
import { memberRefusal } from '../leader-hint.ts';
import { memberAddress } from '../member-address.ts';
import { cancelledError, isSchedulerError, refuseIfAborted, SchedulerError } from '../scheduler-error.ts';
import type { ResolvedClientConfig } from './grpc-client-config.ts';
import { followMembers } from './member-refresh.ts';
import { type MemberList, SchedulerEndpoints } from './scheduler-endpoints.ts';
import { errorOfFailure, isOfOtherCluster, refuseHeaderError } from './wire-error.ts';

/** Every answer of the scheduler begins with a header. */
interface Answer {
  readonly header: schedulerpb.ResponseHeader | undefined;
}

/** How one call is made. */
export interface CallOptions {
  readonly signal?: AbortSignal | undefined;
  /** The cluster whose answer counts; undefined while it is not known. */
  readonly clusterId: number | undefined;
  /** Waits, within the deadline, for a connection that is being made again, instead of failing at once. */
  readonly waitForReady?: boolean;
}

/** How one request is sent to one address. */
interface SendOptions extends Omit<CallOptions, 'clusterId'> {
  readonly address: string;
  /** Whether the request only refreshes the member list. Its failure leaves the callers' attempts alone. */
  readonly isRefresh?: boolean;
}

/** How often the member list is refreshed, unless the configuration says otherwise. */
const defaultMemberRefreshMs = 5000;

/**
 * Calls to the scheduler of one cluster, which may have several members, of which one leads. Calls go to the leader until it is
 * unreachable or names a successor. The member list is learned from the members, and refreshed in the background.
 */
export class SchedulerConnection {
  /** Those of the runtime, or else this connection's own. */
  readonly links: Links;
  readonly #ownLinks: LinkWatcher | undefined;
  readonly #endpoints: SchedulerEndpoints;
  /** By endpoint. */
  readonly #connections = new Map<string, Connection>();
  readonly #runtime: Runtime;
  readonly #config: ResolvedClientConfig;
  readonly #closing = new AbortController();
  /** The cluster that is followed, and behind it those that it has taken the place of. */
  #clusterIds: readonly number[] = [];

  /** @throws {SchedulerError} with code `invalidArgument` when an endpoint is not `host:port`. */
  constructor(endpoints: readonly string[], runtime: Runtime, config: ResolvedClientConfig) {
    this.#endpoints = new SchedulerEndpoints(endpoints);
    this.links = runtime.links ?? new LinkWatcher({ relays: () => this.#endpoints.candidates, runtime });
    this.#ownLinks = this.links === runtime.links ? undefined : (this.links as LinkWatcher);
    this.#runtime = { ...runtime, links: this.links };
    this.#config = config;
  }

  /** The endpoint in use. */
  get endpoint(): string {
    return this.#endpoints.current;
  }

  /** Every address at which the scheduler is looked for, the one in use first. */
  get endpoints(): readonly string[] {
    return this.#endpoints.all;
  }

  get isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  /**
   * Leaves the endpoint that failed: for the leader that the error names, else for the next. Changes nothing when the connection has
   * left it already, so that many failures of one endpoint count once.
   */
  rotate(failed: string = this.endpoint, error?: unknown): void {
    this.#endpoints.leave(failed, memberRefusal(error)?.leader);
  }

  /** Records the member list that the endpoint in use has reported, and switches to the leader if there are several members. */
  learn(list: MemberList): void {
    this.#endpoints.learn(this.endpoint, list);
    const leader = list.leader && memberAddress(list.leader);
    if (list.members.length > 1 && leader !== undefined) this.#endpoints.use(leader);
  }

  /** The cluster whose members are followed; 0 before `followMembers`. */
  get clusterId(): number {
    return this.#clusterIds[0] ?? 0;
  }

  /**
   * Refreshes the list of a cluster's members from now on, until the connection is closed. With `formerClusterIds`, which are the cluster's own,
   * the connection goes over to a cluster that was restored or recovered from one of all these, once its own no longer answers anywhere.
   */
  followMembers(clusterId: number, formerClusterIds?: readonly number[]): void {
    this.#clusterIds = [clusterId, ...(formerClusterIds ?? [])];
    let successor: (schedulerpb.GetMembersResponse & { readonly address: string }) | undefined;
    void followMembers({
      endpoints: this.#endpoints,
      ask: async (address) => {
        const answer = await this.askMembers(address);
        const isOwn = answer?.header?.clusterId === this.clusterId;
        const isSuccessor = answer?.formerClusterIds?.some((id) => this.#clusterIds.includes(id)) === true;
        if (isOwn) successor = undefined;
        else if (answer !== undefined && isSuccessor && formerClusterIds !== undefined)
          successor = { ...answer, address };
        return isOwn ? answer : undefined;
      },
      onSilence: () => {
        const clusterId = successor?.header?.clusterId ?? 0;
        if (successor === undefined || this.#clusterIds.includes(clusterId)) return;
        this.#runtime.logger.warn('the cluster was restored or recovered; the client goes on with the new one', {
          clusterId,
        });
        this.#clusterIds = [clusterId, ...this.#clusterIds, ...(successor.formerClusterIds ?? [])];
        this.#endpoints.use(successor.address);
        this.learn(successor);
      },
      intervalMs: this.#config.memberRefreshMs ?? defaultMemberRefreshMs,
      signal: this.#closing.signal,
    });
  }

  /** Asks one address for its cluster and its members, without any effect on other calls; `undefined` if it does not tell. */
  askMembers(address: string, signal?: AbortSignal): Promise<schedulerpb.GetMembersResponse | undefined> {
    const request = schedulerpb.GetMembersRequest.create();
    return this.#send(schedulerpb.Scheduler.getMembers, request, {
      address,
      signal,
      isRefresh: true,
    }).catch(() => undefined);
  }

  /**
   * Whether a call that has failed so often since `startMs`, last with `error`, is worth another attempt. Several members may be electing a
   * leader. A member's refusal shows that too, where the client knows one address only: the others joined later, or stand behind a proxy.
   */
  isWorthAnother(error: unknown, failures: number, startMs: number): boolean {
    if (!isSchedulerError(error, 'unavailable')) return false;
    if (failures < this.#config.maxAttempts) return true;
    const mayElect = this.#endpoints.hasSeveral || memberRefusal(error) !== undefined;
    return mayElect && this.#runtime.clock.monotonicMs() - startMs < this.#config.electionTimeoutMs;
  }

  /**
   * Makes one attempt, which is repeated only while it is refused by members that do not lead, or by another cluster. Rejects with
   * `SchedulerError`; after `unavailable` or `cancelled` it may still take effect.
   */
  async call<Request, Response extends Answer>(
    method: MethodDefinition<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response> {
    if (this.isClosed) throw new SchedulerError('closed', 'the client is closed');
    refuseIfAborted(options.signal);
    const response = await this.#sendToLeader(method, request, options);
    refuseHeaderError(response.header, options.clusterId);
    return response;
  }

  /**
   * Makes a call that may be repeated without harm: up to `maxAttempts` while no scheduler can be reached. The first
   * fails at once on a broken connection, so that the next endpoint is tried; the others wait for theirs.
   */
  callRepeatedly<Request, Response extends Answer>(
    method: MethodDefinition<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response> {
    return this.repeat(options.signal, (waitForReady) => this.call(method, request, { ...options, waitForReady }));
  }

  /** Makes attempts, with growing pauses, for as long as another is worth it. A leader that a refusal names is asked at once, but not twice in a row. */
  async repeat<Result>(
    signal: AbortSignal | undefined,
    attempt: (isRepeated: boolean) => Promise<Result>,
  ): Promise<Result> {
    const startMs = this.#runtime.clock.monotonicMs();
    let pauses = 0;
    let isFollowingHint = false;
    for (let failures = 1; ; failures += 1) {
      try {
        return await attempt(failures > 1);
      } catch (error) {
        if (!this.isWorthAnother(error, failures, startMs)) throw error;
        isFollowingHint = !isFollowingHint && memberRefusal(error)?.leader !== undefined;
        if (isFollowingHint) continue;
        pauses += 1;
        await this.pause(pauses, signal);
      }
    }
  }

  /** Waits after the `failures`-th failure in a row. @throws {SchedulerError} with code `cancelled` or `closed`. */
  async pause(failures: number, signal: AbortSignal | undefined): Promise<void> {
    using until = new Deadline(this.#runtime, { signal, others: [this.#closing.signal] });
    try {
      const { backoffInitialMs, backoffMaxMs } = this.#config;
      // Several members may be electing a leader.
      const mostMs = this.#endpoints.hasSeveral
        ? Math.min(backoffMaxMs, retryPolicies.change.backoffMaxMs)
        : backoffMaxMs;
      const bounds = { backoffInitialMs: Math.min(backoffInitialMs, mostMs), backoffMaxMs: mostMs };
      await pauseAfter(this.#runtime, bounds, failures, until.signal);
    } catch (cause) {
      throw this.#stopError(signal, cause);
    }
  }

  /** Opens a stream to the endpoint in use. Rejects when no connection could be made. */
  openStream<Request, Response>(
    method: MethodDefinition<Request, Response>,
    events: StreamEvents<Response>,
  ): Promise<OpenStream<Request>> {
    return this.#connectionTo(this.endpoint).stream(method, events);
  }

  /** Opens a further connection to one member. The caller closes it. */
  connect(address: string): Connection {
    const { keepaliveTimeMs, keepaliveTimeoutMs, requestTimeoutMs } = this.#config;
    const patience = { connectTimeoutMs: requestTimeoutMs, keepaliveTimeMs, keepaliveTimeoutMs };
    return new Connection({ address, clusterId: undefined, ...patience, runtime: this.#runtime });
  }

  /** Fails the pending calls with `closed`. */
  close(): void {
    if (this.isClosed) return;
    this.#closing.abort();
    for (const connection of this.#connections.values()) connection.close();
    this.#ownLinks?.close();
  }

  async #sendToLeader<Request, Response extends Answer>(
    method: MethodDefinition<Request, Response>,
    request: Request,
    { clusterId, ...options }: CallOptions,
  ): Promise<Response> {
    const startMs = this.#runtime.clock.monotonicMs();
    const isLate = (): boolean => this.#runtime.clock.monotonicMs() - startMs >= this.#config.electionTimeoutMs;
    for (let refusals = 1; ; refusals += 1) {
      const address = this.endpoint;
      try {
        const response = await this.#send(method, request, { ...options, address });
        if (!isOfOtherCluster(response.header, clusterId) || !this.#endpoints.hasSeveral || isLate()) return response;
        // Another cluster has taken over the address of a former member.
        this.rotate(address);
      } catch (error) {
        const refusal = memberRefusal(error);
        if (refusal === undefined || isLate()) throw error;
        if (refusal.leader !== undefined && refusal.leader !== address) continue;
      }
      await this.pause(refusals, options.signal);
    }
  }

  /** A refresh is a probe as a keepalive is, so it does not wait as long as a patient caller does. */
  #timeoutMs({ isRefresh = false }: SendOptions): number {
    const { keepaliveTimeoutMs, requestTimeoutMs } = this.#config;
    return isRefresh ? Math.min(keepaliveTimeoutMs, requestTimeoutMs) : requestTimeoutMs;
  }

  async #send<Request, Response>(
    method: MethodDefinition<Request, Response>,
    request: Request,
    options: SendOptions,
  ): Promise<Response> {
    const { address, isRefresh = false, signal } = options;
    if (this.isClosed) throw this.#stopError(signal, undefined);
    // Where there are other members, the next one is asked rather than waited for a connection.
    const waitForReady = options.waitForReady === true && !this.#endpoints.hasSeveral;
    const limits = { signal, timeoutMs: this.#timeoutMs(options), waitForReady };
    const outcome = await this.#connectionTo(address).call(method, request, limits);
    if (outcome.type === 'answered') return outcome.response;
    if (this.isClosed || signal?.aborted === true) throw this.#stopError(signal, outcome.cause);
    const failure = errorOfFailure(outcome, address);
    if (failure.code === 'unavailable' && !isRefresh) this.rotate(address, outcome.cause);
    throw failure;
  }

  #connectionTo(address: string): Connection {
    return this.#connections.getOrInsertComputed(address, () => this.connect(address));
  }

  #stopError(signal: AbortSignal | undefined, cause: unknown): SchedulerError {
    return signal?.aborted === true
      ? cancelledError(signal.reason)
      : new SchedulerError('closed', 'the client was closed', { cause });
  }
}
