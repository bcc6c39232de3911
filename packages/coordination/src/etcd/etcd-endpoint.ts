import { Deadline, type Runtime, untilAborted } from '@flotilla/runtime';
import { HandshakeTime } from '@flotilla/security';
import { createGrpcClient } from '@flotilla/security/grpc';
import { type Client, connectivityState } from '@grpc/grpc-js';
import type { EtcdSettings } from './etcd-options.ts';

/** An endpoint that could not be reached; nothing was sent. */
export class EndpointError extends Error {
  override readonly name = 'EndpointError';
}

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
  #isClosed = false;
  /** Resolves when the channel's state changes; all waiters share one listener. */
  #change: Promise<void> | undefined;

  constructor(address: string, settings: EtcdSettings, runtime: Runtime) {
    this.address = address;
    this.#settings = settings;
    this.#runtime = runtime;
    this.#handshake = new HandshakeTime(runtime.clock, settings.dialTimeoutMs);
    this.#heardAtMs = runtime.clock.monotonicMs();
  }

  markFailed(): void {
    this.failedAtMs = this.#runtime.clock.monotonicMs();
  }

  /** The server has answered something. */
  heard(): void {
    this.#heardAtMs = this.#runtime.clock.monotonicMs();
    this.failedAtMs = 0;
  }

  /**
   * Records a timeout. After a long enough silence the connection is replaced, because short calls leave gRPC's own pings no time to find
   * that it is dead. Pending calls on the old connection go on. A connection that still has time for its handshakes stays.
   */
  unanswered(): void {
    this.markFailed();
    const nowMs = this.#runtime.clock.monotonicMs();
    if (this.#isClosed || nowMs - this.#heardAtMs < this.#settings.dialTimeoutMs) return;
    const isReady = this.#client?.getChannel().getConnectivityState(false) === connectivityState.READY;
    if (this.#client !== undefined && !isReady && this.#handshake.isRunning) return;
    this.#heardAtMs = nowMs;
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
    for (;;) {
      signal.throwIfAborted();
      if (this.#isClosed) throw new EndpointError(`the connection to ${this.address} is closed`);
      const { channelOptions, credentials } = this.#settings;
      this.#client ??= createGrpcClient(this.address, credentials, channelOptions, (socket) =>
        this.#handshake.begin(socket),
      );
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
