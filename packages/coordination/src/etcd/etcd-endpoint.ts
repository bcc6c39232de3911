import { type GrpcClient, grpcStatus, Keepalive, openGrpc, Redialled } from '@flotilla/rpc';
import { createElapsedClock, Deadline, type Runtime, untilAborted } from '@flotilla/runtime';
import { dialFailureText } from './dial-failure.ts';
import type { EtcdSettings } from './etcd-options.ts';

/** An endpoint that could not be reached; nothing was sent. */
export class EndpointError extends Error {
  override readonly name = 'EndpointError';
}

/** A connection that has been silent for this long, as during a freeze of the process, has to answer a ping before it gets a request. */
const trustedMs = 6_000;
const same = (bytes: Buffer): Buffer => bytes;
/** No server has this method, so that each refuses it at once. etcd ends a connection that sends too many of HTTP/2's own pings. */
const ping = { path: '/etcdserverpb.Maintenance/Ping', requestSerialize: same, responseDeserialize: same };
/** Above the five seconds between pings that etcd allows a client; both together say when a silent peer is given up. */
const probes = { everyMs: 6_000, patienceMs: 3_000 };

/** One member's address, and the connection to it. */
export class EtcdEndpoint {
  readonly address: string;
  /** When it last failed, by the monotonic clock; 0 when it did not, or has worked since. */
  failedAtMs = 0;
  /** Why the last attempt to connect has failed, if it has. */
  dialFailure: EndpointError | undefined;
  readonly #keepalive = new Keepalive(probes);
  readonly #clients = new Redialled(() => this.#dial());
  readonly #closing = new AbortController();
  readonly #runtime: Runtime;
  readonly #settings: EtcdSettings;
  /** When the server last answered, or was last connected to anew. */
  #heardAtMs: number;
  /** On some hosts only the wall clock runs during a freeze. */
  readonly #elapsedMs: () => number;
  #trustedUntilMs = 0;
  #check: Promise<void> | undefined;

  constructor(address: string, settings: EtcdSettings, runtime: Runtime) {
    this.address = address;
    this.#settings = settings;
    this.#runtime = runtime;
    this.#heardAtMs = runtime.clock.monotonicMs();
    this.#elapsedMs = createElapsedClock(runtime.clock);
  }

  markFailed(): void {
    this.failedAtMs = this.#runtime.clock.monotonicMs();
  }

  /** The server has answered something. */
  heard(): void {
    this.#heardAtMs = this.#runtime.clock.monotonicMs();
    this.failedAtMs = 0;
    this.#trust();
  }

  /**
   * Records a timeout. After a long enough silence the connection is replaced, because short calls leave the connection's own pings no time to find
   * that it is dead. Pending calls on the old connection go on. A connection that is being made stays.
   */
  unanswered(): void {
    this.markFailed();
    const nowMs = this.#runtime.clock.monotonicMs();
    if (nowMs - this.#heardAtMs >= this.#settings.dialTimeoutMs) this.#leave(this.#clients.current);
  }

  #trust(): void {
    this.#trustedUntilMs = this.#elapsedMs() + trustedMs;
  }

  /** A new connection takes up to three round trips, so the ping has a third of the time for one. */
  async #makeSure(client: GrpcClient): Promise<void> {
    const outcome = await client.call(ping, Buffer.alloc(0), { timeoutMs: this.#settings.dialTimeoutMs / 3 });
    if (outcome.type === 'refused' && outcome.cause.code === grpcStatus.UNIMPLEMENTED) this.#trust();
    else this.#leave(client);
    this.#check = undefined;
  }

  #leave(client: GrpcClient | undefined): void {
    this.#heardAtMs = this.#runtime.clock.monotonicMs();
    client?.end();
  }

  /**
   * A client that is connected.
   *
   * @throws {EndpointError} When the server refuses, cannot be found, or takes longer than `timeoutMs`.
   */
  async connect(timeoutMs: number, signal: AbortSignal): Promise<GrpcClient> {
    using dialing = new Deadline(this.#runtime, { timeoutMs, signal });
    const { current } = this.#clients;
    if (current !== undefined && this.#elapsedMs() > this.#trustedUntilMs) this.#check ??= this.#makeSure(current);
    if (this.#check !== undefined) await untilAborted(this.#check, signal);
    try {
      signal.throwIfAborted();
      return this.#clients.current ?? (await untilAborted(this.#clients.get(), dialing.signal));
    } catch (cause) {
      signal.throwIfAborted();
      if (this.#closing.signal.aborted) throw new EndpointError(`the connection to ${this.address} is closed`);
      if (dialing.endedBy !== 'timeout') {
        const why = dialFailureText(cause, this.#settings.tls !== undefined);
        this.dialFailure = new EndpointError(`${this.address} cannot be reached: ${why}`, { cause });
        throw this.dialFailure;
      }
      this.markFailed();
      throw new EndpointError(`${this.address} did not accept the connection within ${Math.round(timeoutMs)} ms`);
    }
  }

  close(): void {
    this.#closing.abort();
    this.#clients.current?.end();
  }

  async #dial(): Promise<GrpcClient> {
    const { dialTimeoutMs: connectTimeoutMs, tls } = this.#settings;
    // etcd is no part of the cluster whose certificates and links the runtime may have.
    const runtime = { clock: this.#runtime.clock, timers: this.#runtime.timers };
    const limits = {
      connectTimeoutMs,
      maxMessageBytes: 2 ** 31 - 1,
      keepalive: this.#keepalive,
      signal: this.#closing.signal,
    };
    const client = await openGrpc({ address: this.address, tls, ...limits, runtime });
    if (this.#closing.signal.aborted) client.close();
    this.dialFailure = undefined;
    this.#heardAtMs = runtime.clock.monotonicMs();
    this.#trust();
    return client;
  }
}
