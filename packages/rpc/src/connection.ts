import type { MethodDefinition } from '@flotilla/protocol';
import { Deadline, untilAborted, type Way } from '@flotilla/runtime';
import { FramedCalls } from './frame/framed-calls.ts';
import { type CallOutcome, type ConnectionOptions, GrpcChannel, type SingleCallOptions } from './grpc/grpc-channel.ts';
import { grpcStatus } from './grpc/grpc-status.ts';

/** Whether a connection uses frames. `atFirst` is for a client that cannot know whether its program will end soon. */
export type FramePreference = boolean | 'atFirst';

/** With `atFirst`, frames carry this many calls, within this time. */
const firstCalls = 16;
const firstMs = 2_000;

/** The longest that a failed connection waits for its link to find another way. */
const examinationMs = 1_000;

/** How a `Connection` behaves. */
export interface ConnectionBehaviour {
  readonly prefersFrames?: FramePreference;
  /** Called when the way to the server has changed or the connection is retired, just before the gRPC side is replaced. Streams have to be opened again. */
  readonly onRerouted?: () => void;
}

/** The limits of one call over a `Connection`. */
export interface ConnectionCallOptions extends SingleCallOptions {
  /**
   * Makes a call over gRPC first wait for its connection, until this signal aborts or `connectTimeoutMs` have passed. So a server that is
   * silent from the start gives `notSent` rather than `broken`.
   */
  readonly connectSignal?: AbortSignal;
  /** Leaves frames aside. */
  readonly overGrpc?: boolean;
}

/**
 * Single calls to one server. This class alone chooses their transport.
 *
 * A connection that prefers frames uses them until they fail once, and gRPC from then on. Frames cost less for each call, and a short-lived
 * program needs more time to load gRPC than for all its calls. gRPC is what earlier versions, proxies and logins understand.
 */
export class Connection {
  readonly #options: ConnectionOptions;
  #frames: FramedCalls | undefined;
  #grpc: GrpcChannel | undefined;
  #isClosed = false;
  #framedCallsLeft: number;
  #framedUnderWay = 0;
  readonly #framesEndMs: number;
  readonly #onRerouted: (() => void) | undefined;
  readonly #unfollow: (() => void) | undefined;

  constructor(options: ConnectionOptions, { onRerouted, prefersFrames = false }: ConnectionBehaviour = {}) {
    this.#options = options;
    const framesMs = prefersFrames === 'atFirst' ? firstMs : Number.POSITIVE_INFINITY;
    this.#framesEndMs = options.runtime.clock.monotonicMs() + framesMs;
    this.#framedCallsLeft = prefersFrames === 'atFirst' ? firstCalls : Number.POSITIVE_INFINITY;
    if (prefersFrames) this.resumeFrames();
    this.#onRerouted = onRerouted;
    this.#unfollow = options.runtime.links?.follow(options.address, () => this.#replaceGrpc());
  }

  get address(): string {
    return this.#options.address;
  }

  /** Whether the next call goes over frames. */
  get usesFrames(): boolean {
    return (
      this.#frames !== undefined &&
      this.#framedCallsLeft > 0 &&
      this.#options.runtime.clock.monotonicMs() < this.#framesEndMs
    );
  }

  /** Whether the gRPC side waits for a server that may only be busy. Its owner must not replace it then; `handshakeMs` says why. */
  get isHandshaking(): boolean {
    return this.#grpc?.isHandshaking === true;
  }

  /** The gRPC side, which also carries streams. The first use loads grpc-js. */
  get grpc(): GrpcChannel {
    this.#retireFrames();
    if (this.#grpc !== undefined) return this.#grpc;
    const grpc: GrpcChannel = new GrpcChannel(this.#options, () => {
      if (this.#grpc === grpc && !this.#isClosed) this.#replaceGrpc();
    });
    this.#grpc = grpc;
    return grpc;
  }

  #replaceGrpc(): void {
    this.#onRerouted?.();
    this.#grpc?.end();
    this.#grpc = undefined;
  }

  /** Resolves when the gRPC side stands, by another way if the present one fails. Rejects as soon as it cannot be made. */
  async ready(): Promise<void> {
    const way = this.#way;
    try {
      await this.grpc.ready();
    } catch (error) {
      if (!(await this.#findsOtherWay(way, undefined))) throw error;
      await this.grpc.ready();
    }
  }

  /** Sends a call at most once, by another way if it could not leave by the present one. Never rejects. */
  async call<Request, Response>(
    method: MethodDefinition<Request, Response>,
    request: Request,
    options: ConnectionCallOptions,
  ): Promise<CallOutcome<Response>> {
    const { runtime } = this.#options;
    const sure = runtime.links?.whenSure?.(this.address);
    if (sure !== undefined) {
      const { signal, timeoutMs = this.#options.connectTimeoutMs } = options;
      using deadline = new Deadline(runtime, { signal, timeoutMs });
      try {
        await untilAborted(sure, deadline.signal);
      } catch (cause) {
        return { type: 'notSent', cause };
      }
    }
    const way = this.#way;
    const outcome = await this.#send(method, request, options);
    if (outcome.type !== 'notSent' || !(await this.#findsOtherWay(way, options.signal))) return outcome;
    return this.#send(method, request, options);
  }

  /** Asking for the way also keeps the link watched. */
  get #way(): Way | undefined {
    return this.#options.runtime.links?.wayTo(this.address);
  }

  async #findsOtherWay(failed: Way | undefined, signal: AbortSignal | undefined): Promise<boolean> {
    const { runtime } = this.#options;
    if (runtime.links === undefined || this.#isClosed || signal?.aborted === true) return false;
    if (this.#way === failed) {
      using deadline = new Deadline(runtime, { signal, timeoutMs: examinationMs });
      await untilAborted(runtime.links.examine(this.address), deadline.signal).catch(() => {});
    }
    return !this.#isClosed && this.#way !== failed && this.#way?.type !== 'none';
  }

  async #send<Request, Response>(
    method: MethodDefinition<Request, Response>,
    request: Request,
    options: ConnectionCallOptions,
  ): Promise<CallOutcome<Response>> {
    const isFramed = this.usesFrames && options.overGrpc !== true;
    const framed = isFramed ? await this.#callOverFrames(method, request, options) : undefined;
    if (framed?.type === 'answered') return framed;
    if (framed?.type === 'refused') {
      const { code, details } = framed;
      // Such a status may name a better server in its trailers, which only gRPC carries.
      if (code === grpcStatus.UNAVAILABLE) this.#leaveFrames();
      return { type: 'refused', cause: Object.assign(new Error(details), { code, details }) };
    }
    if (framed !== undefined && options.signal?.aborted !== true) this.#leaveFrames();
    if (framed?.type === 'broken') return framed;
    // A server that has been silent would keep the caller waiting for as long again.
    if (framed !== undefined && this.#options.runtime.clock.monotonicMs() >= this.#framesEndMs) return framed;
    if (this.#isClosed) return { type: 'notSent', cause: new Error('the client was closed') };
    if (options.signal?.aborted === true) return { type: 'notSent', cause: options.signal.reason };
    const { grpc } = this;
    try {
      if (options.connectSignal !== undefined && !grpc.isReady) await untilAborted(grpc.ready(), options.connectSignal);
    } catch (cause) {
      return { type: 'notSent', cause };
    }
    return grpc.call(method, request, options);
  }

  /**
   * Gives up a gRPC connection that could not be made, so that the next call looks the name up again. The server may have come back
   * elsewhere behind its name, and grpc-js would go on trying the old place for as long as the system lets it.
   */
  renew(): void {
    if (this.#grpc === undefined || this.#grpc.isReady || this.isHandshaking) return;
    this.#grpc.end();
    this.#grpc = undefined;
  }

  /** Has calls go over frames again after those have failed. */
  resumeFrames(): void {
    if (this.#isClosed) return;
    const keepaliveTimeoutMs = Math.min(this.#options.keepaliveTimeoutMs, this.#options.connectTimeoutMs);
    this.#frames ??= new FramedCalls({ ...this.#options, keepaliveTimeoutMs });
  }

  /** Takes no more calls. Those under way over gRPC end by themselves. */
  end(): void {
    this.#isClosed = true;
    this.#unfollow?.();
    this.#leaveFrames();
    this.#grpc?.end();
  }

  /** Takes no more calls, and breaks off those under way. */
  close(): void {
    this.end();
    this.#grpc?.close();
  }

  async #callOverFrames<Request, Response>(
    method: MethodDefinition<Request, Response>,
    request: Request,
    options: SingleCallOptions,
  ) {
    this.#framedCallsLeft -= 1;
    this.#framedUnderWay += 1;
    const outcome = await this.#frames?.call(method, request, options);
    this.#framedUnderWay -= 1;
    this.#retireFrames();
    return outcome;
  }

  /** Closes frames whose time is over, once no call waits for an answer there. */
  #retireFrames(): void {
    if (this.#framedUnderWay === 0 && !this.usesFrames) this.#leaveFrames();
  }

  #leaveFrames(): void {
    this.#frames?.close();
    this.#frames = undefined;
  }
}
