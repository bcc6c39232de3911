import type { MethodDefinition } from '@flotilla/protocol';
import { onceAborted, type Runtime } from '@flotilla/runtime';
import { HandshakeTime } from '@flotilla/security';
import { openClient } from '@flotilla/security/grpc';
import { type Client, type ClientOptions, connectivityState, Metadata, type ServiceError } from '@grpc/grpc-js';
import type { FramedCallOptions } from '../frame/framed-calls.ts';
import { maxReceivedBytes } from '../limits.ts';
import { clusterHeaders } from './cluster-header.ts';
import { grpcStatus } from './grpc-status.ts';

/** A gRPC status as an error. */
export type StatusError = Error & { readonly code: number; readonly details: string };

/**
 * How a single call ended.
 *
 * - `answered`: with the response.
 * - `refused`: with a gRPC status. The caller knows which statuses its server gives only before it acts.
 * - `notSent`: the request has not left this process.
 * - `broken`: the request was sent, and no answer came; it may have taken effect.
 */
export type CallOutcome<Response> =
  | { readonly type: 'answered'; readonly response: Response }
  | { readonly type: 'refused'; readonly cause: StatusError }
  | { readonly type: 'notSent' | 'broken'; readonly cause: unknown };

/** The address of a server, and how long to wait for it. */
export interface ConnectionOptions {
  /** `host:port`. */
  readonly address: string;
  /** The cluster that calls name, so that a server of another cluster refuses them. */
  readonly clusterId: number | undefined;
  readonly connectTimeoutMs: number;
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  /** For frames; see `FramedConnectionOptions.isPatient`. */
  readonly isPatient?: boolean | undefined;
  /** Hears whenever gRPC's connection comes to stand or is lost, and when a connection of frames is lost. */
  readonly onChange?: ((event: 'connected' | 'lost') => void) | undefined;
  /** Further options of grpc-js. */
  readonly channelOptions: ClientOptions;
  readonly runtime: Pick<Runtime, 'certificates' | 'clock' | 'links' | 'timers'>;
}

/** The limits of one call. */
export interface SingleCallOptions extends FramedCallOptions {
  /** Waits, within the timeout, for a connection that is being made again, instead of failing at once. */
  readonly waitForReady?: boolean | undefined;
}

/** The client's end of one gRPC connection. */
export class GrpcChannel {
  /** For streams. */
  readonly client: Client;
  /** The request headers of every call. */
  readonly headers: Metadata;
  readonly #options: ConnectionOptions;
  readonly #underWay = new Set<() => void>();
  #connecting: Promise<void> | undefined;
  readonly #handshake: HandshakeTime;
  #hasEnded = false;

  /** `onRetired` hears that the connection will be cut soon, because its server's certificate is no longer vouched for. */
  constructor(options: ConnectionOptions, onRetired?: () => void) {
    const { address, channelOptions, clusterId, keepaliveTimeMs, keepaliveTimeoutMs, runtime } = options;
    this.#options = options;
    this.headers = clusterId === undefined ? new Metadata() : clusterHeaders(clusterId);
    const own = {
      'grpc.keepalive_time_ms': keepaliveTimeMs,
      'grpc.keepalive_timeout_ms': keepaliveTimeoutMs,
      'grpc.max_receive_message_length': maxReceivedBytes,
      ...channelOptions,
    };
    this.#handshake = new HandshakeTime(runtime.clock, options.connectTimeoutMs);
    this.client = openClient(address, runtime, own, (socket) => this.#handshake.begin(socket), onRetired);
    if (options.onChange !== undefined) this.#reportChanges(options.onChange, false);
  }

  get isReady(): boolean {
    return this.client.getChannel().getConnectivityState(false) === connectivityState.READY;
  }

  /** Whether TCP is connected, and the server still has time to answer the handshakes of TLS and HTTP/2. */
  get isHandshaking(): boolean {
    return this.#handshake.isRunning && !this.isReady;
  }

  /** Resolves when the connection stands, and rejects as soon as it cannot be made. */
  ready(): Promise<void> {
    this.#connecting ??= this.#connect().finally(() => {
      this.#connecting = undefined;
    });
    return this.#connecting;
  }

  /** Makes a call once. Never rejects. */
  call<Request, Response>(
    { path, requestSerialize, responseDeserialize }: MethodDefinition<Request, Response>,
    request: Request,
    { signal, timeoutMs, waitForReady = false }: SingleCallOptions,
  ): Promise<CallOutcome<Response>> {
    if (signal?.aborted === true) return Promise.resolve({ type: 'notSent', cause: signal.reason });
    if (this.#hasEnded) return Promise.resolve({ type: 'notSent', cause: new Error('the connection was closed') });
    const headers = waitForReady ? this.headers.clone() : this.headers;
    if (waitForReady) headers.setOptions({ waitForReady });
    const limits = timeoutMs === undefined ? {} : { deadline: this.#options.runtime.clock.wallMs() + timeoutMs };
    return new Promise((resolve) => {
      const hear = (error: ServiceError | null, response?: Response): void => {
        signal?.removeEventListener('abort', cancel);
        this.#underWay.delete(cancel);
        if (error !== null) resolve(outcomeOf(error));
        else if (response === undefined) resolve({ type: 'broken', cause: new Error('the answer is empty') });
        else resolve({ type: 'answered', response });
      };
      const { client } = this;
      const call = client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, headers, limits, hear);
      const cancel = (): void => call.cancel();
      onceAborted(signal, cancel);
      this.#underWay.add(cancel);
    });
  }

  /** Takes no more calls. Those under way end by themselves. */
  end(): void {
    if (!this.#hasEnded) this.client.close();
    this.#hasEnded = true;
  }

  /** Takes no more calls, and breaks off those under way. */
  close(): void {
    for (const cancel of this.#underWay) cancel();
    this.end();
  }

  #reportChanges(onChange: (event: 'connected' | 'lost') => void, wasReady: boolean): void {
    const channel = this.client.getChannel();
    const state = channel.getConnectivityState(false);
    const isReady = state === connectivityState.READY;
    if (isReady !== wasReady) onChange(isReady ? 'connected' : 'lost');
    if (state === connectivityState.SHUTDOWN) return;
    channel.watchConnectivityState(state, Number.POSITIVE_INFINITY, () => this.#reportChanges(onChange, isReady));
  }

  #connect(): Promise<void> {
    const { address, connectTimeoutMs, runtime } = this.#options;
    if (runtime.links?.wayTo(address).type === 'none') return Promise.reject(new Error(`${address} does not answer`));
    const channel = this.client.getChannel();
    return new Promise((resolve, reject) => {
      let isOver = false;
      const end = (error?: Error): void => {
        isOver = true;
        timer.cancel();
        if (error === undefined) resolve();
        else reject(error);
      };
      const timer = runtime.timers.after(connectTimeoutMs, () =>
        end(new Error(`no connection to ${address} within ${connectTimeoutMs} ms`)),
      );
      const look = (): void => {
        if (isOver) return;
        const state = channel.getConnectivityState(true);
        if (state === connectivityState.READY) end();
        else if (state === connectivityState.TRANSIENT_FAILURE || state === connectivityState.SHUTDOWN)
          end(new Error(`cannot connect to ${address}`));
        else channel.watchConnectivityState(state, Number.POSITIVE_INFINITY, look);
      };
      look();
    });
  }
}

function outcomeOf(cause: StatusError): CallOutcome<never> {
  if (wasNeverProcessed(cause)) return { type: 'notSent', cause };
  const isGivenUp = cause.code === grpcStatus.CANCELLED || cause.code === grpcStatus.DEADLINE_EXCEEDED;
  return { type: isGivenUp ? 'broken' : 'refused', cause };
}

/**
 * Whether grpc-js says that a server did not begin with a request: no connection was left to send it on, or the server refused
 * the stream, which HTTP/2 allows only before anything was processed. The library tells these by their texts alone; with
 * other texts the request counts as sent, which is safe.
 *
 * Source: RFC 9113, section 8.7.
 */
export function wasNeverProcessed({ code, details }: StatusError): boolean {
  if (code === grpcStatus.INTERNAL) return details.startsWith('Failed to start HTTP/2 stream');
  if (code !== grpcStatus.UNAVAILABLE) return false;
  const isUnsent = details === 'Channel closed before call started' || details.startsWith('No connection established');
  return isUnsent || details === 'Stream refused by server';
}
