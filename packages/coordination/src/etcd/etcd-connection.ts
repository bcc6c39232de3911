import type { GrpcClient } from '@flotilla/rpc';
import { Deadline, pauseAfter, type Runtime, retryPolicies, untilAborted } from '@flotilla/runtime';
import { BackendError } from '../backend/backend-error.ts';
import type { CallOptions } from '../backend/coordination-backend.ts';
import { callHeaders, type EtcdCall } from './etcd-call.ts';
import { EndpointError, EtcdEndpoint } from './etcd-endpoint.ts';
import { type EtcdFailure, etcdFailure } from './etcd-failure.ts';
import type { EtcdSettings } from './etcd-options.ts';
import { EtcdTokens } from './etcd-tokens.ts';

/** An endpoint that is connected, and the token for a stream to it. */
export interface EtcdRoute {
  readonly client: GrpcClient;
  readonly endpoint: EtcdEndpoint;
  readonly token: string | undefined;
}

/** With another endpoint to turn to, an attempt that may be repeated gets half of the time that is left, and no less than this. */
const shortestAttemptMs = 200;

/**
 * The members of a cluster as one server: finds one that answers, and sends a call again where that is certain to do no harm.
 *
 * Invariant: a call that is not repeatable is sent at most once, unless the server said that it did not take it.
 */
export class EtcdConnection {
  readonly runtime: Runtime;
  readonly settings: EtcdSettings;
  readonly #endpoints: readonly EtcdEndpoint[];
  readonly #closing = new AbortController();
  readonly #tokens: EtcdTokens;

  constructor(settings: EtcdSettings, runtime: Runtime) {
    this.settings = settings;
    this.runtime = runtime;
    this.#endpoints = settings.addresses.map((address) => new EtcdEndpoint(address, settings, runtime));
    this.#tokens = new EtcdTokens(settings.user, (call) => this.#callWithoutToken(call));
  }

  /** Aborts when the connection closes. */
  get closing(): AbortSignal {
    return this.#closing.signal;
  }

  /**
   * Makes the call and resolves with the answer.
   *
   * @throws {BackendError}
   */
  async call<Response>(call: EtcdCall<Response>, options: CallOptions = {}): Promise<Response> {
    using scope = this.#scope(options);
    return await this.#run(call, scope, () => untilAborted(this.#tokens.get(), scope.signal));
  }

  /**
   * Connects to the endpoint that seems best, in one attempt.
   *
   * @throws {BackendError} `unavailable` when it cannot be reached.
   */
  async route(options: CallOptions): Promise<EtcdRoute> {
    using scope = this.#scope(options);
    const endpoint = this.#pick();
    try {
      const token = await untilAborted(this.#tokens.get(), scope.signal);
      const client = await endpoint.connect(this.settings.dialTimeoutMs, scope.signal);
      return { client, endpoint, token };
    } catch (error) {
      if (scope.endedBy === 'timeout') endpoint.unanswered();
      if (scope.endedBy !== undefined) throw endError(scope, error);
      if (error instanceof BackendError) throw error;
      endpoint.markFailed();
      throw unreachable(error);
    }
  }

  /** Invalidates the refused token; returns whether a new one can be fetched. */
  async renewToken(refused: string | undefined): Promise<boolean> {
    if (!this.#tokens.canRenew) return false;
    await this.#tokens.invalidate(refused);
    return true;
  }

  /** A pause after the `failures`-th failure in a row, counted from 1. Rejects with the signal's reason. */
  pause(failures: number, signal: AbortSignal): Promise<void> {
    return pauseAfter(this.runtime, retryPolicies.call, failures, signal);
  }

  close(): void {
    this.#closing.abort();
    for (const endpoint of this.#endpoints) endpoint.close();
  }

  async #callWithoutToken<Response>(call: EtcdCall<Response>): Promise<Response> {
    using scope = this.#scope({});
    return await this.#run(call, scope, () => Promise.resolve(undefined));
  }

  #scope({ signal, timeoutMs = this.settings.requestTimeoutMs }: CallOptions): Deadline {
    return new Deadline(this.runtime, { signal, timeoutMs, others: [this.#closing.signal] });
  }

  async #run<Response>(
    call: EtcdCall<Response>,
    scope: Deadline,
    tokenOf: () => Promise<string | undefined>,
  ): Promise<Response> {
    let failures = 0;
    let renewed = false;
    let last: BackendError | undefined;
    for (;;) {
      if (scope.endedBy !== undefined) throw endOf(scope, last);
      const endpoint = this.#pick();
      const attempt = await this.#attempt(call, endpoint, scope, tokenOf);
      if (attempt.type === 'answered') return attempt.response;
      // A call that has only waited for a token has made no attempt of its own.
      if (endpoint.dialFailure !== undefined) last ??= unreachable(endpoint.dialFailure);
      if (attempt.type === 'over') throw attempt.error ?? endOf(scope, last);
      if (attempt.type === 'refused') throw attempt.error;
      last = attempt.error;
      if (attempt.type === 'token') {
        if (renewed || !(await this.renewToken(attempt.token))) throw last;
        renewed = true;
        continue;
      }
      endpoint.markFailed();
      if (attempt.type === 'ambiguous' && !call.repeatable) throw outcomeUnknown(last);
      failures += 1;
      // The first failure sends the call elsewhere at once.
      if (failures >= this.#endpoints.length) await this.pause(failures, scope.signal).catch(() => undefined);
    }
  }

  async #attempt<Response>(
    call: EtcdCall<Response>,
    endpoint: EtcdEndpoint,
    scope: Deadline,
    tokenOf: () => Promise<string | undefined>,
  ): Promise<Attempt<Response>> {
    let client: GrpcClient;
    let token: string | undefined;
    try {
      token = await tokenOf();
      client = await endpoint.connect(this.settings.dialTimeoutMs, scope.signal);
    } catch (error) {
      if (scope.endedBy === 'timeout') endpoint.unanswered();
      if (scope.endedBy !== undefined) return { type: 'over', error: undefined };
      if (error instanceof EndpointError) return { type: 'notTaken', error: unreachable(error) };
      if (error instanceof BackendError) return { type: 'refused', error };
      throw error;
    }
    // An attempt that may be repeated elsewhere gets only a share of the time.
    const isShared = call.repeatable && this.#endpoints.length > 1;
    const limits = { timeoutMs: isShared ? Math.max(scope.remainingMs / 2, shortestAttemptMs) : undefined };
    const timeout = () => new EndpointError('the endpoint did not answer within its share of the timeout');
    using attempt = new Deadline(this.runtime, { ...limits, signal: scope.signal }, { timeout });
    const outcome = await call.start(client, { headers: callHeaders(token, call.leaderless), signal: attempt.signal });
    if (outcome.type === 'answered') {
      endpoint.heard();
      return outcome;
    }
    if (attempt.endedBy === 'timeout' || scope.endedBy === 'timeout') endpoint.unanswered();
    if (outcome.type === 'notSent')
      return scope.endedBy === undefined
        ? { type: 'notTaken', error: unreachable(outcome.cause) }
        : { type: 'over', error: undefined };
    if (scope.endedBy === undefined) return { ...etcdFailure(outcome.cause), token };
    // It was sent: the server may carry out what nobody waits for any more.
    return { type: 'over', error: call.repeatable ? endError(scope) : outcomeUnknown(endError(scope)) };
  }

  /** The first endpoint that has not failed, or else the one whose failure is longest ago. */
  #pick(): EtcdEndpoint {
    return this.#endpoints.reduce((best, next) => (next.failedAtMs < best.failedAtMs ? next : best));
  }
}

type Attempt<Response> =
  | { readonly type: 'answered'; readonly response: Response }
  | { readonly type: 'over'; readonly error: BackendError | undefined }
  | (EtcdFailure & { readonly token?: string | undefined });

/** The error of a call that ended before it was sent, or that changes nothing. */
function endError(scope: Deadline, cause?: unknown): BackendError {
  switch (scope.endedBy) {
    case 'other':
      return new BackendError('closed', 'the backend is closed', { cause });
    case 'cancelled':
      return new BackendError('cancelled', 'the caller gave the call up', { cause: scope.ended });
    default:
      return new BackendError('timeout', 'the time of the call was over before an answer came', { cause });
  }
}

function endOf(scope: Deadline, last: BackendError | undefined): BackendError {
  if (scope.endedBy !== 'timeout') return endError(scope, last);
  return new BackendError('unavailable', last?.message ?? 'no endpoint could be reached in time', { cause: last });
}

function outcomeUnknown(cause: BackendError): BackendError {
  return new BackendError('outcomeUnknown', `the write was sent and its answer is lost: ${cause.message}`, { cause });
}

function unreachable(error: unknown): BackendError {
  return new BackendError('unavailable', (error as Error).message, { cause: error });
}
