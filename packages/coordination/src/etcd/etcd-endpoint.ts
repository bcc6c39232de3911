import { createElapsedClock, Deadline, type Runtime, systemClock, untilAborted } from '@flotilla/runtime';
import { HandshakeTime } from '@flotilla/security';
import { createGrpcClient } from '@flotilla/security/grpc';
import { pingOverGrpc } from '@flotilla/security/internal/grpc-client';
import { type Client, connectivityState } from '@grpc/grpc-js';
import type { EtcdSettings } from './etcd-options.ts';

/** An endpoint that could not be reached; nothing was sent. */
export class EndpointError extends Error {
  override readonly name = 'EndpointError';
}

/** A connection that has been silent for this long, as during a freeze of the process, has to answer a ping before it gets a request. */
const trustedMs = 6_000;
/** No server has this method, so that each refuses it at once. */
const pingPath = '/etcdserverpb.Maintenance/Ping';

/** One member's address, and the connection to it. */
export class EtcdEndpoint {
  readonly address: string;
  /** When it last failed, by the monotonic clock; 0 when it did not, or has worked since. */
  failedAtMs = 0;
  /** Made when it is first used. */
  #client: Client | undefined;
  readonly #runtime: Runtime;
  readonly #settings: EtcdSettings;
  readonly #handshake: HandshakeTime;
  /** When the server last answered, or was last connected to anew. */
  #heardAtMs: number;
  /** On some hosts only the wall clock runs during a freeze. */
  readonly #elapsedMs: () => number;
  #trustedUntilMs = 0;
  #check: Promise<void> | undefined;
  #isClosed = false;
  /** Resolves when the channel's state changes; all waiters share one listener. */
  #change: Promise<void> | undefined;

  constructor(address: string, settings: EtcdSettings, runtime: Runtime) {
    this.address = address;
    this.#settings = settings;
    this.#runtime = runtime;
    this.#handshake = new HandshakeTime(runtime.clock, settings.dialTimeoutMs);
    this.#heardAtMs = runtime.clock.monotonicMs();
    this.#elapsedMs = createElapsedClock(runtime.clock);
  }

  get #isReady(): boolean {
    return this.#client?.getChannel().getConnectivityState(false) === connectivityState.READY;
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
   * Records a timeout. After a long enough silence the connection is replaced, because short calls leave gRPC's own pings no time to find
   * that it is dead. Pending calls on the old connection go on. A connection that still has time for its handshakes stays.
   */
  unanswered(): void {
    this.markFailed();
    const nowMs = this.#runtime.clock.monotonicMs();
    if (this.#isClosed || nowMs - this.#heardAtMs < this.#settings.dialTimeoutMs) return;
    if (this.#client !== undefined && !this.#isReady && this.#handshake.isRunning) return;
    this.#leave();
  }

  #trust(): void {
    this.#trustedUntilMs = this.#elapsedMs() + trustedMs;
  }

  /** A new connection takes up to three round trips, so the ping has a third of the time for one. */
  async #makeSure(client: Client): Promise<void> {
    const deadline = systemClock.wallMs() + this.#settings.dialTimeoutMs / 3;
    if (await pingOverGrpc(client, pingPath, { deadline })) this.#trust();
    else if (this.#client === client) this.#leave();
    this.#check = undefined;
  }

  #leave(): void {
    this.#heardAtMs = this.#runtime.clock.monotonicMs();
    this.#change = undefined;
    this.#client?.close();
    this.#client = undefined;
  }

  /**
   * A client whose channel is connected.
   *
   * @throws {EndpointError} When the server refuses, cannot be found, or takes longer than `timeoutMs`.
   */
  async connect(timeoutMs: number, signal: AbortSignal): Promise<Client> {
    using dialing = new Deadline(this.#runtime, { timeoutMs, signal });
    if (this.#client !== undefined && this.#elapsedMs() > this.#trustedUntilMs && this.#isReady) {
      this.#check ??= this.#makeSure(this.#client);
    }
    if (this.#check !== undefined) await untilAborted(this.#check, signal);
    for (;;) {
      signal.throwIfAborted();
      if (this.#isClosed) throw new EndpointError(`the connection to ${this.address} is closed`);
      const { channelOptions, credentials } = this.#settings;
      this.#client ??= createGrpcClient(this.address, credentials, channelOptions, (socket) => {
        this.#handshake.begin(socket);
        this.#trust();
      });
      const client = this.#client;
      const state = client.getChannel().getConnectivityState(true);
      if (state === connectivityState.READY) return client;
      if (state === connectivityState.TRANSIENT_FAILURE || state === connectivityState.SHUTDOWN) {
        throw new EndpointError(`${this.address} cannot be reached`);
      }
      if (dialing.endedBy === 'timeout') {
        this.unanswered();
        throw new EndpointError(`${this.address} did not accept the connection within ${Math.round(timeoutMs)} ms`);
      }
      await untilAborted(this.#nextChange(client, state), dialing.signal).catch(() => undefined);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#client?.close();
  }

  #nextChange(client: Client, state: connectivityState): Promise<void> {
    this.#change ??= new Promise<void>((resolve) => {
      client.getChannel().watchConnectivityState(state, Number.POSITIVE_INFINITY, () => {
        this.#change = undefined;
        resolve();
      });
    });
    return this.#change;
  }
}
