import { type MethodDefinition, schedulerpb } from '@flotilla/protocol';
import { isDialable, onceAborted, type Runtime } from '@flotilla/runtime';
import { openClient } from '@flotilla/security/grpc';
import { type Client, type ClientDuplexStream, type ClientOptions, connectivityState, Metadata } from '@grpc/grpc-js';
import { backoffMs } from './backoff.ts';
import { FramedCalls } from './framed-calls.ts';
import type { GrpcSchedulerClientConfig } from './grpc-client-config.ts';
import { memberRefusal } from './leader-hint.ts';
import { memberAddresses } from './member-address.ts';
import { isSchedulerError, refuseIfAborted, SchedulerError } from './scheduler-error.ts';
import { fromServiceError, fromStatus, refuseHeaderError } from './wire-error.ts';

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

/** Largest answer taken: a page of 1,024 regions with long keys. */
const maxAnswerBytes = 32 * 1024 * 1024;

/** How often the connection asks who the members are now. */
const learnEveryMs = 5000;

/** The longest pause where several members are known: it is for as long as they take to elect one. */
const mostElectionPauseMs = 200;

/**
 * Calls to the scheduler of one cluster, which may have several members, of which one leads. Calls go to the leader until it is
 * unreachable or names a successor. The member list is learned from the members.
 */
export class SchedulerConnection {
  readonly #given: readonly string[];
  #endpoints: readonly string[];
  readonly #clients = new Map<string, Client>();
  readonly #channelOptions: ClientOptions;
  readonly #runtime: Runtime;
  readonly #config: GrpcSchedulerClientConfig;
  readonly #closing = new AbortController();
  readonly #underWay = new Set<{ cancel(): void }>();
  /** By endpoint, while calls go over frames. */
  #framed: Map<string, FramedCalls> | undefined;
  #current: string;
  #learnedAtMs = Number.NEGATIVE_INFINITY;

  /**
   * With `prefersFrames`, calls go over frames until one does not end as it should; from then on gRPC is used.
   *
   * @throws {SchedulerError} with code `invalidArgument` when an endpoint is not `host:port`.
   */
  constructor(
    endpoints: readonly string[],
    runtime: Runtime,
    config: GrpcSchedulerClientConfig,
    { prefersFrames = false }: { readonly prefersFrames?: boolean | undefined } = {},
  ) {
    this.#given = checkEndpoints(endpoints);
    this.#endpoints = this.#given;
    this.#current = this.#given[0] as string;
    this.#runtime = runtime;
    this.#config = config;
    this.#framed = prefersFrames ? new Map() : undefined;
    this.#channelOptions = {
      'grpc.keepalive_time_ms': config.keepaliveTimeMs,
      'grpc.keepalive_timeout_ms': config.keepaliveTimeoutMs,
      'grpc.initial_reconnect_backoff_ms': config.backoffInitialMs,
      'grpc.max_reconnect_backoff_ms': config.backoffMaxMs,
      'grpc.max_receive_message_length': maxAnswerBytes,
    };
  }

  /** The endpoint in use. */
  get endpoint(): string {
    return this.#current;
  }

  get isClosed(): boolean {
    return this.#closing.signal.aborted;
  }

  /**
   * Leaves the endpoint that failed: for the leader that the error names, else for the next. Changes nothing when the connection has
   * left it already, so that many failures of one endpoint count once.
   */
  rotate(failed: string = this.#current, error?: unknown): void {
    if (failed !== this.#current) return;
    const leader = memberRefusal(error)?.leader;
    const next = (this.#endpoints.indexOf(failed) + 1) % this.#endpoints.length;
    this.#current = leader ?? (this.#endpoints[next] as string);
  }

  /**
   * Records the member list and switches to the leader. A sole member is known already, perhaps by a better address than it
   * advertises.
   */
  learn(members: readonly schedulerpb.Member[], leader?: schedulerpb.Member): void {
    this.#learnedAtMs = this.#runtime.clock.monotonicMs();
    const addresses = memberAddresses(members);
    this.#endpoints = addresses.length > 1 ? [...new Set([...addresses, ...this.#given])] : this.#given;
    const [leading] = leader === undefined ? [] : memberAddresses([leader]);
    if (addresses.length > 1 && leading !== undefined) this.#current = leading;
  }

  /** Whether a call that has failed so often since `startMs` is worth another attempt: several members may be electing a leader. */
  isWorthAnother(failures: number, startMs: number): boolean {
    if (failures < this.#config.maxAttempts) return true;
    return this.#endpoints.length > 1 && this.#runtime.clock.monotonicMs() - startMs < this.#config.electionTimeoutMs;
  }

  /**
   * Makes one attempt, which is repeated only while members refuse it because they do not lead. Rejects with `SchedulerError`; after
   * `unavailable` or `cancelled` it may still take effect.
   */
  async call<Request, Response extends Answer>(
    method: MethodDefinition<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response> {
    const name = method.path.slice(method.path.lastIndexOf('/') + 1);
    if (this.isClosed) throw new SchedulerError('closed', `${name}: the client is closed`);
    refuseIfAborted(options.signal, name);
    const response = await this.#sendToLeader(method, name, request, options);
    refuseHeaderError(response.header, options.clusterId, name);
    this.#learnInTime(options.clusterId);
    return response;
  }

  /**
   * Makes a call that may be repeated without harm: up to `maxAttempts` while no scheduler can be reached. The first
   * fails at once on a broken connection, so that the next endpoint is tried; the others wait for theirs.
   */
  async callRepeatedly<Request, Response extends Answer>(
    method: MethodDefinition<Request, Response>,
    request: Request,
    options: CallOptions,
  ): Promise<Response> {
    const startMs = this.#runtime.clock.monotonicMs();
    for (let failures = 1; ; failures += 1) {
      try {
        return await this.call(method, request, { ...options, waitForReady: failures > 1 });
      } catch (error) {
        if (!isSchedulerError(error, 'unavailable') || !this.isWorthAnother(failures, startMs)) throw error;
        await this.pause(failures, options.signal);
      }
    }
  }

  /** Waits after the `failures`-th failure in a row. @throws {SchedulerError} with code `cancelled` or `closed`. */
  async pause(failures: number, signal: AbortSignal | undefined): Promise<void> {
    const until = AbortSignal.any(signal === undefined ? [this.#closing.signal] : [signal, this.#closing.signal]);
    try {
      const { backoffInitialMs, backoffMaxMs } = this.#config;
      const mostMs = this.#endpoints.length > 1 ? Math.min(backoffMaxMs, mostElectionPauseMs) : backoffMaxMs;
      const bounds = { backoffInitialMs: Math.min(backoffInitialMs, mostMs), backoffMaxMs: mostMs };
      await this.#runtime.timers.sleep(backoffMs(failures, bounds, this.#runtime.random), until);
    } catch (cause) {
      throw this.#stopError('the pause between attempts', signal, cause);
    }
  }

  /** Opens the stream of region heartbeats. */
  openStream<Request, Response>(method: MethodDefinition<Request, Response>): ClientDuplexStream<Request, Response> {
    return this.#clientOf(this.#current).makeBidiStreamRequest(
      method.path,
      method.requestSerialize,
      method.responseDeserialize,
      new Metadata(),
    );
  }

  /** Opens calls over frames to one member. The caller closes them. */
  openFramedCalls(address: string): FramedCalls {
    const { keepaliveTimeMs, keepaliveTimeoutMs, requestTimeoutMs } = this.#config;
    const patience = { keepaliveTimeMs, keepaliveTimeoutMs: Math.min(keepaliveTimeoutMs, requestTimeoutMs) };
    return new FramedCalls({ address, clusterId: undefined, ...patience, runtime: this.#runtime });
  }

  /** Fails the pending calls with `closed`. */
  close(): void {
    if (this.isClosed) return;
    this.#closing.abort();
    this.#leaveFrames();
    for (const call of this.#underWay) call.cancel();
    for (const client of this.#clients.values()) client.close();
  }

  async #sendToLeader<Request, Response>(
    method: MethodDefinition<Request, Response>,
    name: string,
    request: Request,
    options: CallOptions,
  ): Promise<Response> {
    const startMs = this.#runtime.clock.monotonicMs();
    for (let refusals = 1; ; refusals += 1) {
      const asked = this.#current;
      try {
        return await this.#send(method, name, request, options);
      } catch (error) {
        const refusal = memberRefusal(error);
        const isLate = this.#runtime.clock.monotonicMs() - startMs >= this.#config.electionTimeoutMs;
        if (refusal === undefined || isLate) throw error;
        if (refusal.leader === undefined || refusal.leader === asked) await this.pause(refusals, options.signal);
      }
    }
  }

  /** Refreshes the member list periodically in the background. */
  #learnInTime(clusterId: number | undefined): void {
    const nowMs = this.#runtime.clock.monotonicMs();
    if (clusterId === undefined || nowMs - this.#learnedAtMs < learnEveryMs) return;
    this.#learnedAtMs = nowMs;
    const request = schedulerpb.GetMembersRequest.create();
    this.#send(schedulerpb.Scheduler.getMembers, 'GetMembers', request, { clusterId }).then(
      ({ header, members }) => {
        if (header?.clusterId === clusterId) this.learn(members);
      },
      // The next answer brings the next attempt.
      () => {},
    );
  }

  async #send<Request, Response>(
    method: MethodDefinition<Request, Response>,
    name: string,
    request: Request,
    options: CallOptions,
  ): Promise<Response> {
    const framed = this.#framedCallsTo(this.#current);
    if (framed === undefined) return this.#sendOverGrpc(method, name, request, options);
    const { signal } = options;
    const outcome = await framed.call(method, request, { signal, timeoutMs: this.#config.requestTimeoutMs });
    if (outcome.type === 'answered') return outcome.response;
    this.#leaveFrames();
    if (this.isClosed || signal?.aborted === true) throw this.#stopError(name, signal, outcome);
    if (outcome.type === 'notSent') return this.#sendOverGrpc(method, name, request, options);
    if (outcome.type === 'refused') throw fromStatus(outcome, name);
    throw new SchedulerError('unavailable', `${name}: no answer came`, { cause: outcome.cause });
  }

  #framedCallsTo(address: string): FramedCalls | undefined {
    if (this.#framed === undefined) return undefined;
    let calls = this.#framed.get(address);
    if (calls === undefined) {
      calls = this.openFramedCalls(address);
      this.#framed.set(address, calls);
    }
    return calls;
  }

  #leaveFrames(): void {
    const all = [...(this.#framed?.values() ?? [])];
    this.#framed = undefined;
    for (const calls of all) calls.close();
  }

  #sendOverGrpc<Request, Response>(
    method: MethodDefinition<Request, Response>,
    name: string,
    request: Request,
    { signal, waitForReady = false }: CallOptions,
  ): Promise<Response> {
    const used = this.#current;
    const client = this.#clientOf(used);
    // Where there are other members, the next one is asked rather than waited for a connection.
    const waits = waitForReady && this.#endpoints.length === 1;
    return new Promise((resolve, reject) => {
      const deadline = this.#runtime.clock.wallMs() + this.#config.requestTimeoutMs;
      const call = client.makeUnaryRequest(
        method.path,
        method.requestSerialize,
        method.responseDeserialize,
        request,
        new Metadata({ waitForReady: waits }),
        { deadline },
        (error, response) => {
          signal?.removeEventListener('abort', cancel);
          this.#underWay.delete(call);
          if (error === null && response !== undefined) {
            resolve(response);
          } else if (this.isClosed || signal?.aborted === true) {
            reject(this.#stopError(name, signal, error));
          } else {
            const failure =
              error === null ? new SchedulerError('unknown', `${name}: no answer`) : fromServiceError(error, name);
            if (failure.code === 'unavailable') {
              this.#renew(used, client);
              this.rotate(used, error);
            }
            reject(failure);
          }
        },
      );
      const cancel = (): void => call.cancel();
      onceAborted(signal, cancel);
      this.#underWay.add(call);
    });
  }

  #connect(endpoint: string): Client {
    return openClient(endpoint, this.#runtime, this.#channelOptions);
  }

  /**
   * Gives up a connection that could not be made in time for a new one, which looks the address up again: the scheduler may have
   * come back elsewhere behind its name, and gRPC would go on trying where it was for as long as the system lets it.
   */
  #renew(endpoint: string, failed: Client): void {
    const isCurrent = this.#clients.get(endpoint) === failed;
    if (!isCurrent || failed.getChannel().getConnectivityState(false) === connectivityState.READY) return;
    this.#clients.delete(endpoint);
    failed.close();
  }

  #clientOf(endpoint: string): Client {
    const known = this.#clients.get(endpoint);
    if (known !== undefined) return known;
    const client = this.#connect(endpoint);
    this.#clients.set(endpoint, client);
    return client;
  }

  #stopError(call: string, signal: AbortSignal | undefined, cause: unknown): SchedulerError {
    return signal?.aborted === true
      ? new SchedulerError('cancelled', `${call} was cancelled by the caller`, { cause: signal.reason })
      : new SchedulerError('closed', `${call}: the client was closed`, { cause });
  }
}

function checkEndpoints(endpoints: readonly string[]): readonly string[] {
  if (endpoints.length === 0) throw new SchedulerError('invalidArgument', 'endpoints: at least one is needed');
  for (const endpoint of endpoints) {
    if (!isDialable(endpoint)) {
      throw new SchedulerError('invalidArgument', `endpoints: ${JSON.stringify(endpoint)} is not host:port`);
    }
  }
  return endpoints;
}
