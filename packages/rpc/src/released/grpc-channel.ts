import type { MethodDefinition } from '@flotilla/protocol';
import type { Runtime } from '@flotilla/runtime';
import { HandshakeTime } from '@flotilla/security';
import { openClient } from '@flotilla/security/grpc';
import { type Client, type ClientOptions, connectivityState, Metadata } from '@grpc/grpc-js';
import type { CallLimits, CallOutcome, StatusError } from '../call-outcome.ts';
import type { Connection } from '../connection.ts';
import { metadataOf } from '../grpc/call-headers.ts';
import { clusterHeaders } from '../grpc/cluster-header.ts';
import { grpcStatus } from '../grpc/grpc-status.ts';
import { maxReceivedBytes } from '../limits.ts';

/** The address of a server, and how long to wait for it. */
export interface ConnectionOptions {
  /** `host:port`. */
  readonly address: string;
  /** The cluster that calls name, so that a server of another cluster refuses them. */
  readonly clusterId: number | undefined;
  readonly connectTimeoutMs: number;
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  /** @deprecated Has no effect: every connection waits for a busy server. */
  readonly isPatient?: boolean | undefined;
  /** Hears whenever a connection comes to stand or is lost. */
  readonly onChange?: ((event: 'connected' | 'lost') => void) | undefined;
  /** Further options of grpc-js. */
  readonly channelOptions: ClientOptions;
  readonly runtime: Pick<Runtime, 'certificates' | 'clock' | 'links' | 'timers'>;
}

/** The limits of one call. */
export interface SingleCallOptions extends CallLimits {
  /** Waits, within the timeout, for a connection that is being made again, instead of failing at once. */
  readonly waitForReady?: boolean | undefined;
}

/** A client of grpc-js for one server. */
export class GrpcChannel {
  /** For streams. */
  readonly client: Client;
  /** The request headers of every call. */
  readonly headers: Metadata;
  readonly #options: ConnectionOptions;
  readonly #calls: Connection;
  #connecting: Promise<void> | undefined;
  readonly #handshake: HandshakeTime;
  #hasEnded = false;

  /** `onRetired` hears that the connection will be cut soon, because its server's certificate is no longer vouched for. */
  constructor(options: ConnectionOptions, calls: Connection, onRetired?: () => void) {
    const { address, channelOptions, clusterId, keepaliveTimeMs, keepaliveTimeoutMs, runtime } = options;
    this.#options = options;
    this.#calls = calls;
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
    method: MethodDefinition<Request, Response>,
    request: Request,
    options: SingleCallOptions,
  ): Promise<CallOutcome<Response>> {
    if (this.#hasEnded) return Promise.resolve({ type: 'notSent', cause: new Error('the connection was closed') });
    return this.#calls.call(method, request, options).then(withMetadata);
  }

  /** Takes no more calls. Those under way end by themselves. */
  end(): void {
    if (!this.#hasEnded) this.client.close();
    this.#hasEnded = true;
  }

  /** Takes no more calls, and breaks off those under way. */
  close(): void {
    this.#calls.close();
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
    if (runtime.links?.routeTo(address).type === 'none') return Promise.reject(new Error(`${address} does not answer`));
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

/** Gives a refusal its trailers in the form of grpc-js too. */
export function withMetadata<Response>(outcome: CallOutcome<Response>): CallOutcome<Response> {
  if (outcome.type !== 'refused') return outcome;
  const { cause } = outcome;
  Object.defineProperty(cause, 'metadata', { get: () => metadataOf(Object.entries(cause.trailers ?? {})) });
  return outcome;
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
