// A call has two carriers. Frames cost least, and only Flotilla's nodes know them. gRPC serves everything else: a proxy,
// a caller with a login, and the streams that have no protocol of frames.
//
// Invariants:
// - `#framesOrGrpc` alone chooses between the two. Each new connection begins with frames, so a server that was still starting gets them again.
// - The choice is made before a request is written, so no request is sent twice for it.
// - One connection for single calls, and one of gRPC, is being made at a time. A caller that gives up does not end the attempt: a busy server
//   takes few connections in a second, and a new one would queue behind the first.
import { type Codec, type CodedMethod, encodeFrame, wholeCallOpening } from '@flotilla/protocol';
import { Deadline, poll, type Route, type Runtime, retryPolicies, untilAborted } from '@flotilla/runtime';
import { tokenHeader } from '@flotilla/security';
import type { CallLimits, CallOutcome, OpenStream, StreamEvents } from './call-outcome.ts';
import { CallChannel } from './frame/call-channel.ts';
import { type FramedConnection, type FramedConnectionEvents, openFrames } from './frame/framed-connection.ts';
import { clusterIdHeader } from './grpc/cluster-name.ts';
import { type CalledMethod, GrpcClient } from './grpc/grpc-client.ts';
import { Keepalive } from './grpc/keepalive.ts';
import { openGrpc } from './grpc/open-grpc.ts';
import { maxReceivedBytes } from './limits.ts';
import type { LinkedOptions } from './linked-connection.ts';
import { type OpenConnection, Redialled } from './redialled.ts';

/** The address of a server, and how long to wait for it. */
export interface ConnectionOptions {
  /** `host:port`. */
  readonly address: string;
  /** The cluster that calls name, so that a server of another cluster refuses them. */
  readonly clusterId: number | undefined;
  /** How long a caller waits for a connection, unless `isPatient` is set. The handshakes of a busy server may take ten times as long, for later callers. */
  readonly connectTimeoutMs: number;
  /** Has a caller wait for the handshakes too. A connection that is closed after one call needs this, since it has no later callers. */
  readonly isPatient?: boolean | undefined;
  /** How often the server is asked for a sign of life, and how long the sign may take. */
  readonly keepaliveTimeMs: number;
  readonly keepaliveTimeoutMs: number;
  readonly runtime: Pick<Runtime, 'certificates' | 'clock' | 'links' | 'timers'>;
}

/** The limits of one call. `timeoutMs` includes the wait for a connection. */
export interface ConnectionCallOptions extends CallLimits {
  /** Tries to connect again and again within the timeout, instead of failing at once. */
  readonly waitForReady?: boolean | undefined;
}

/** A stream of batches, whose reader never makes the server wait. */
export type BatchStream<Request> = Omit<OpenStream<Request>, 'pause' | 'resume'>;

/** The longest that a failed connection waits for its link to find another route. */
const examinationMs = 1_000;

/** Calls and streams to one server of the cluster. Connections are made when they are needed, and again after a loss. */
export class Connection {
  readonly #options: ConnectionOptions;
  /** The token of a login, which only gRPC carries. */
  readonly #login: string | undefined;
  readonly #ending = new AbortController();
  readonly #unfollow: (() => void) | undefined;
  /** Carries single calls. */
  readonly #calls = new Redialled(() => this.#openCalls());
  readonly #grpc = new Redialled(() => this.#openGrpc());
  /** What is open, also if it takes nothing new. */
  readonly #open = new Set<{ retire(): void; close(): void }>();
  #keepalive: Keepalive | undefined;

  constructor(options: ConnectionOptions) {
    this.#options = options;
    this.#login = options.runtime.certificates?.place.login;
    this.#unfollow = options.runtime.links?.follow(options.address, () => {
      // Without another route, the link cuts the connections, and their callers see a loss.
      if (this.#route?.type !== 'none') for (const each of [...this.#open]) each.retire();
    });
  }

  get address(): string {
    return this.#options.address;
  }

  /** Whether single calls have a connection of frames. */
  get usesFrames(): boolean {
    return this.#calls.current instanceof CallChannel;
  }

  /** Sends a call at most once, by another route if it could not leave by the present one. Never rejects. */
  call<Request, Response>(
    method: CalledMethod<Request, Response>,
    request: Request,
    options: ConnectionCallOptions,
  ): Promise<CallOutcome<Response>> {
    const sure = this.#options.runtime.links?.whenSure?.(this.address);
    // Asking for the route keeps the link watched.
    const carrier = sure === undefined && this.#route?.type !== 'none' ? this.#calls.current : undefined;
    return carrier?.call(method, request, options) ?? this.#connectAndCall(method, request, options, sure);
  }

  /**
   * Opens a stream of gRPC. The limits hold for the whole stream.
   *
   * @throws when no connection could be made; nothing was sent then.
   */
  async stream<Request, Response>(
    method: CalledMethod<Request, Response>,
    events: StreamEvents<Response>,
    limits: CallLimits = {},
  ): Promise<OpenStream<Request>> {
    using deadline = new Deadline(this.#options.runtime, limits);
    const grpc = await this.#reach(this.#grpc, deadline);
    return grpc.open(method, events, { ...limits, timeoutMs: limits.timeoutMs && Math.ceil(deadline.remainingMs) });
  }

  /**
   * Opens a stream of batches: on a connection of frames that begins with `opening`, or else as the method's stream of gRPC. This waits for
   * as long as the handshakes may take.
   *
   * @throws when no connection could be made; nothing was sent then.
   */
  async batches<Request, Response>(
    method: CodedMethod<Request, Response>,
    opening: Uint8Array,
    events: StreamEvents<Response>,
  ): Promise<BatchStream<Request>> {
    const take = (payload: Buffer): void => events.onMessage?.(method.response.decode(payload));
    const carrier = await this.#framesOrGrpc(() => this.#openFramedBatches(method.request, opening, events, take));
    return carrier instanceof GrpcClient ? carrier.open(method, events) : carrier;
  }

  /**
   * Opens a stream of batches that get no answers, on a connection of frames that begins with `opening`. This waits for as long as the
   * handshakes may take.
   *
   * @throws when no connection could be made, or the server does not serve the opening; nothing was sent then.
   */
  async oneWayBatches<Request>(
    codec: Codec<Request>,
    opening: Uint8Array,
    events: StreamEvents<never>,
  ): Promise<BatchStream<Request>> {
    // A server that has no answers sends a frame only to retire the connection.
    const stream = await this.#openFramedBatches(codec, opening, events, () => events.onRetired?.());
    if (stream === undefined) throw new Error(`${this.address} does not serve this protocol`);
    return stream;
  }

  /** Gives up the connections of a server that has gone silent. The next call looks the name up again. */
  renew(): void {
    this.#calls.current?.end();
    this.#grpc.current?.end();
  }

  /** Takes no more calls. Calls and streams that are under way end by themselves. */
  end(): void {
    this.#ending.abort(new Error('the client was closed'));
    this.#unfollow?.();
    this.renew();
  }

  /** Takes no more calls, and breaks off the calls and streams that are under way. */
  close(): void {
    this.end();
    for (const each of [...this.#open]) each.close();
  }

  get #route(): Route | undefined {
    return this.#options.runtime.links?.routeTo(this.address);
  }

  async #framesOrGrpc<Framed>(openFramed: () => Promise<Framed | undefined>): Promise<Framed | GrpcClient> {
    return (this.#login === undefined ? await openFramed() : undefined) ?? this.#grpc.get();
  }

  async #connectAndCall<Request, Response>(
    method: CalledMethod<Request, Response>,
    request: Request,
    { signal, timeoutMs, waitForReady = false }: ConnectionCallOptions,
    sure: Promise<unknown> | undefined,
  ): Promise<CallOutcome<Response>> {
    const { connectTimeoutMs, runtime } = this.#options;
    const timeout = (limitMs: number): Error => new Error(`no connection to ${this.address} within ${limitMs} ms`);
    const limits = { signal, timeoutMs: timeoutMs ?? connectTimeoutMs, others: [this.#ending.signal] };
    using deadline = new Deadline(runtime, limits, { timeout });
    let failure: unknown;
    const connect = (): Promise<CallChannel | GrpcClient | undefined> =>
      this.#reach(this.#calls, deadline).catch((error: unknown) => {
        if (error !== deadline.ended) failure = error;
        if (!waitForReady) throw error;
        return undefined;
      });
    try {
      if (sure !== undefined) await untilAborted(sure, deadline.signal);
      const carrier = await poll(runtime, { policy: retryPolicies.change, signal: deadline.signal }, connect);
      return carrier.call(method, request, { signal, timeoutMs: timeoutMs && Math.ceil(deadline.remainingMs) });
    } catch (cause) {
      return { type: 'notSent', cause: failure ?? cause };
    }
  }

  /** Resolves with an open connection, made by another route if the present one fails. */
  async #reach<Carrier extends OpenConnection>(carriers: Redialled<Carrier>, deadline: Deadline): Promise<Carrier> {
    const { connectTimeoutMs, isPatient = false, runtime } = this.#options;
    const timeoutMs = isPatient ? undefined : connectTimeoutMs;
    const timeout = (): Error => new Error(`no connection to ${this.address} within ${connectTimeoutMs} ms`);
    const connect = async (): Promise<Carrier> => {
      using patience = new Deadline(runtime, { signal: deadline.signal, timeoutMs }, { timeout });
      return await untilAborted(carriers.get(), patience.signal);
    };
    const route = this.#route;
    try {
      return await connect();
    } catch (error) {
      if (!(await this.#findsOtherRoute(route, deadline.signal))) throw error;
      return await connect();
    }
  }

  async #findsOtherRoute(failed: Route | undefined, signal: AbortSignal): Promise<boolean> {
    const { runtime } = this.#options;
    const { signal: ending } = this.#ending;
    if (runtime.links === undefined || ending.aborted || signal.aborted) return false;
    if (this.#route === failed) {
      using deadline = new Deadline(runtime, { signal, timeoutMs: examinationMs, others: [ending] });
      await untilAborted(runtime.links.examine(this.address), deadline.signal).catch(() => {});
    }
    return !ending.aborted && this.#route !== failed && this.#route?.type !== 'none';
  }

  get #linked(): LinkedOptions {
    const { address, connectTimeoutMs, runtime } = this.#options;
    return { address, connectTimeoutMs, runtime, signal: this.#ending.signal };
  }

  #openFrames(opening: Uint8Array, events: FramedConnectionEvents): Promise<FramedConnection | undefined> {
    const { clusterId = 0, keepaliveTimeMs, keepaliveTimeoutMs } = this.#options;
    const greeting = { opening, clusterId, maxFrameBytes: maxReceivedBytes, keepaliveTimeMs, keepaliveTimeoutMs };
    return openFrames({ ...this.#linked, ...greeting }, events);
  }

  #openCalls(): Promise<CallChannel | GrpcClient> {
    return this.#framesOrGrpc(async () => {
      let connection: FramedConnection | undefined;
      const connect = async (events: FramedConnectionEvents): Promise<FramedConnection | undefined> => {
        connection = await this.#openFrames(wholeCallOpening, events);
        return connection;
      };
      const channel = await CallChannel.open(connect, { isWeak: true, timers: this.#options.runtime.timers });
      if (channel !== undefined && connection !== undefined)
        this.#keep(
          connection,
          () => channel.end(),
          () => channel.close(),
        );
      return channel;
    });
  }

  async #openFramedBatches<Request>(
    request: Codec<Request>,
    opening: Uint8Array,
    events: StreamEvents<never>,
    onFrame: FramedConnectionEvents['onFrame'],
  ): Promise<BatchStream<Request> | undefined> {
    const onRetired = (): void => events.onRetired?.();
    const connection = await this.#openFrames(opening, {
      onFrame,
      onDrain: () => events.onDrain?.(),
      onRetired,
      onEnd: (cause) => events.onEnd(cause === undefined ? undefined : { type: 'broken', cause }),
    });
    if (connection === undefined) return undefined;
    this.#keep(connection, onRetired, () => connection.breakOff(this.#ending.signal.reason));
    return {
      write: (batch) => connection.write(encodeFrame(request, batch)),
      end: () => connection.end(),
      cancel: () => connection.close(),
    };
  }

  async #openGrpc(): Promise<GrpcClient> {
    const { clusterId, keepaliveTimeMs, keepaliveTimeoutMs } = this.#options;
    const headers = {
      ...(clusterId === undefined ? {} : { [clusterIdHeader]: String(clusterId) }),
      ...(this.#login === undefined ? {} : { [tokenHeader]: this.#login }),
    };
    this.#keepalive ??= new Keepalive({ everyMs: keepaliveTimeMs, patienceMs: keepaliveTimeoutMs });
    const grpc = await openGrpc({
      ...this.#linked,
      headers,
      maxMessageBytes: maxReceivedBytes,
      keepalive: this.#keepalive,
    });
    this.#keep(
      grpc,
      () => grpc.retire(),
      () => grpc.close(),
    );
    return grpc;
  }

  /** Keeps a new connection until it has closed, and reports both. */
  #keep(connection: { whenClosed(callback: () => void): void }, retire: () => void, close: () => void): void {
    const { signal } = this.#ending;
    if (signal.aborted) close();
    signal.throwIfAborted();
    const kept = { retire, close };
    this.#open.add(kept);
    connection.whenClosed(() => this.#open.delete(kept));
  }
}
