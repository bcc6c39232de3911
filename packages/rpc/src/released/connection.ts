import type { MethodDefinition } from '@flotilla/protocol';
import type { CallOutcome } from '../call-outcome.ts';
import { Connection as PresentConnection } from '../connection.ts';
import { type ConnectionOptions, GrpcChannel, type SingleCallOptions, withMetadata } from './grpc-channel.ts';

/** @deprecated Has no effect: every connection begins with frames. */
export type FramePreference = boolean | 'atFirst';

/** How a `Connection` behaves. */
export interface ConnectionBehaviour {
  /** @deprecated Has no effect. */
  readonly prefersFrames?: FramePreference;
  /**
   * Called when the route to the server has changed or the connection is retired, just before `grpc` is replaced. Streams have to be opened
   * again.
   */
  readonly onRerouted?: () => void;
}

/** The limits of one call over a `Connection`. */
export interface ConnectionCallOptions extends SingleCallOptions {
  /** @deprecated Has no effect: every call waits for its connection, and a silent server gives `notSent`. */
  readonly connectSignal?: AbortSignal;
  /** @deprecated Has no effect: frames tell as much of a refusal as gRPC does. */
  readonly overGrpc?: boolean;
}

/** Single calls to one server, over frames or else over gRPC. Only `grpc` and `ready` use grpc-js. */
export class Connection {
  readonly #options: ConnectionOptions;
  readonly #calls: PresentConnection;
  readonly #onRerouted: (() => void) | undefined;
  readonly #unfollow: (() => void) | undefined;
  #grpc: GrpcChannel | undefined;

  constructor(options: ConnectionOptions, { onRerouted }: ConnectionBehaviour = {}) {
    this.#options = options;
    this.#calls = new PresentConnection(options);
    this.#onRerouted = onRerouted;
    this.#unfollow = options.runtime.links?.follow(options.address, () => this.#replaceGrpc());
  }

  get address(): string {
    return this.#options.address;
  }

  /** Whether calls have a connection of frames. */
  get usesFrames(): boolean {
    return this.#calls.usesFrames;
  }

  /** Whether `grpc` waits for a server that may only be busy. */
  get isHandshaking(): boolean {
    return this.#grpc?.isHandshaking === true;
  }

  /** A client of grpc-js for the same server, for streams. */
  get grpc(): GrpcChannel {
    if (this.#grpc !== undefined) return this.#grpc;
    const grpc: GrpcChannel = new GrpcChannel(this.#options, this.#calls, () => {
      if (this.#grpc === grpc) this.#replaceGrpc();
    });
    this.#grpc = grpc;
    return grpc;
  }

  /** Resolves when `grpc` is connected. Rejects as soon as it cannot be. */
  ready(): Promise<void> {
    return this.grpc.ready();
  }

  /** Sends a call at most once. Never rejects. */
  call<Request, Response>(
    method: MethodDefinition<Request, Response>,
    request: Request,
    options: ConnectionCallOptions,
  ): Promise<CallOutcome<Response>> {
    return this.#calls.call(method, request, options).then(withMetadata);
  }

  /** Gives up a `grpc` that could not connect, so that the next one looks the name up again. */
  renew(): void {
    if (this.#grpc === undefined || this.#grpc.isReady || this.isHandshaking) return;
    this.#grpc.end();
    this.#grpc = undefined;
  }

  /** @deprecated Has no effect: every connection begins with frames. */
  resumeFrames(): void {}

  /** Takes no more calls. Those under way end by themselves. */
  end(): void {
    this.#unfollow?.();
    this.#calls.end();
    this.#grpc?.end();
  }

  /** Takes no more calls, and breaks off those under way. */
  close(): void {
    this.end();
    this.#calls.close();
  }

  #replaceGrpc(): void {
    this.#onRerouted?.();
    this.#grpc?.end();
    this.#grpc = undefined;
  }
}
