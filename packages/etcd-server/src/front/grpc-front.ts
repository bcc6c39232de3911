import type { Socket } from 'node:net';
import { types } from 'node:util';
import { asBuffer, WireError } from '@flotilla/protocol';
import { descriptorBudget, type SparePlace } from '@flotilla/rpc';
import {
  frameOf,
  type GrpcSession,
  GrpcSessions,
  GrpcStream,
  type Http2Stream,
  http2Error,
  type PulledResponse,
  prefixBytes,
  refuseUnknown,
  type ServeCall,
  type ServedMethod,
  type StreamMethod,
  type UnaryMethod,
  UnreadableRequest,
  unknownEncoding,
} from '@flotilla/rpc/server';
import { type Runtime, TransientMap } from '@flotilla/runtime';
import { EtcdError, etcdError, grpcCode } from '../etcd-error.ts';
import { pullPieces } from '../pulled-response.ts';
import type { CallMeter } from './call-meter.ts';
import { type ConnectedClient, refuseOtherUser } from './connected-client.ts';
import { callerGone, GrpcCall } from './grpc-call.ts';
import type { LeaderGuard } from './leader-guard.ts';
import { healthCheckPath } from './method-access.ts';

/** The largest request that is read: what etcd refuses as too large, and some more, so that the refusal is etcd's own. */
const maxMessageBytes = 2 * 1024 * 1024;
/** Requests of a stream that wait to be handled before the caller is held back. */
const longestQueue = 1_024;

/** A client with its connection. */
interface Client extends ConnectedClient {
  readonly session: GrpcSession;
}

/** Serves methods over gRPC, on connections of its own and on those that it shares with a node's other services. */
export class GrpcFront {
  readonly #methods: ReadonlyMap<string, ServedMethod>;
  readonly #leaderGuard: LeaderGuard;
  readonly #meter: CallMeter;
  readonly #runtime: Runtime;
  readonly #sessions: GrpcSessions;
  readonly #streams = new TransientMap<Http2Stream, Http2Stream>();
  #onIdle: (() => void) | undefined;

  /** `leaderGuard` ends streams that ask for a leader. */
  constructor(methods: readonly ServedMethod[], leaderGuard: LeaderGuard, meter: CallMeter, runtime: Runtime) {
    this.#meter = meter;
    this.#leaderGuard = leaderGuard;
    this.#methods = new Map(methods.map((served) => [served.method.path, served]));
    this.#runtime = runtime;
    this.#sessions = new GrpcSessions(runtime);
  }

  /** Takes over a connection, from its first byte on. With TLS, `serveHttp1` gets the requests that are no calls of gRPC. */
  accept(socket: Socket, connected: ConnectedClient, serveHttp1?: (socket: Socket) => void): void {
    this.#sessions.accept(
      socket,
      (session) => this.callsOf(session, connected, descriptorBudget().sparePlaceOf(socket)),
      serveHttp1,
    );
  }

  /** Serves the calls of a connection that are for these methods. */
  callsOf(session: GrpcSession, connected: ConnectedClient, place?: SparePlace): ServeCall {
    const client: Client = { ...connected, address: session.address, session };
    return (stream, path) => {
      const served = this.#methods.get(path);
      const encoding = stream.headers.get('grpc-encoding') ?? 'identity';
      const refusal = place?.refusal();
      if (client.userRefusal !== undefined && path !== healthCheckPath)
        stream.finish({
          code: grpcCode.unauthenticated,
          message: refuseOtherUser(this.#runtime.logger, path, client.userRefusal),
        });
      else if (refusal !== undefined) session.turnAway(stream, refusal);
      else if (served === undefined) refuseUnknown(stream, path);
      else if (encoding !== 'identity') refuse(stream, unknownEncoding(encoding));
      else this.#serveMethod(stream, served, client);
    };
  }

  /** Ends the front's own connections, and its calls on shared ones. Calls under way are given `graceMs` to end. */
  async close(graceMs: number): Promise<void> {
    const timer = this.#runtime.timers.after(graceMs, () => {
      for (const stream of this.#streams.values()) {
        refuse(stream, etcdError('stopped'));
        stream.reset(http2Error.cancel);
      }
    });
    const idle = new Promise<void>((resolve) => {
      this.#onIdle = resolve;
      if (this.#streams.size === 0) resolve();
    });
    await Promise.all([this.#sessions.close(graceMs), idle]);
    timer.cancel();
  }

  #serveMethod(stream: Http2Stream, served: ServedMethod, client: Client): void {
    this.#meter.start(served);
    this.#streams.set(stream, stream);
    stream.whenClosed(() => {
      this.#meter.end(served, stream.end?.code ?? grpcCode.cancelled);
      this.#streams.delete(stream);
      if (this.#streams.size === 0) this.#onIdle?.();
    });
    if (served.type === 'unary') this.#serveUnary(stream, served, client);
    else this.#serveStream(stream, served, client);
  }

  #serveUnary(stream: Http2Stream, served: UnaryMethod, client: Client): void {
    const { session } = client;
    const fail = (error: unknown): number => {
      refuse(stream, this.#errorOf(error, served));
      return 0;
    };
    const respond = (response: Uint8Array | readonly Uint8Array[] | PulledResponse): number => {
      if ('next' in response) {
        this.#sendPulled(stream, response, session).catch(fail);
        return response.length;
      }
      const pieces = types.isUint8Array(response) ? [response] : response;
      const length = pieces.reduce((sum, piece) => sum + piece.length, 0);
      stream.respond(pieces.map((piece, position) => (position === 0 ? frameOf(piece, length) : asBuffer(piece))));
      this.#meter.sentBytes += length;
      return length;
    };
    session.readRequest(stream, maxMessageBytes, (request) => {
      const call = new GrpcCall(stream, client);
      this.#meter.receivedBytes += prefixBytes + request.length;
      const refusal = served.refusalOf?.(call);
      if (refusal !== undefined) fail(refusal);
      else session.run(stream, served.isPaced === true, () => served.answer(request, call).then(respond, fail));
    });
  }

  /** A response that breaks off ends as a refused stream, after which clients repeat their call. */
  async #sendPulled(stream: Http2Stream, response: PulledResponse, session: GrpcSession): Promise<void> {
    let owed = response.length;
    session.owedBytes += owed;
    stream.whenClosed(() => response.close());
    try {
      const isWhole = await pullPieces(response, async (piece) => {
        if (!stream.write(owed === response.length ? frameOf(piece, owed) : asBuffer(piece))) await stream.drained();
        owed -= piece.length;
        session.owedBytes -= piece.length;
        this.#meter.sentBytes += piece.length;
      });
      if (isWhole) stream.finish();
      else if (!stream.isOver) stream.reset(http2Error.refusedStream);
    } finally {
      session.owedBytes -= owed;
      session.paced.resume();
    }
  }

  #serveStream(stream: Http2Stream, served: StreamMethod, client: Client): void {
    const options = { maxMessageBytes, longestQueue, gone: callerGone, meter: this.#meter };
    const messages = new GrpcStream(client.session, stream, served.method, options);
    if (stream.headers.get('hasleader') === 'true') stream.whenClosed(this.#leaderGuard.add(messages.fail));
    const { commonName, identity, token } = new GrpcCall(stream, client);
    served.serve(Object.assign(messages, { commonName, identity, token })).then(
      () => stream.finish(),
      (error: unknown) => refuse(stream, this.#errorOf(error, served)),
    );
  }

  #errorOf(error: unknown, served: ServedMethod): Refusal {
    if (error instanceof EtcdError || error instanceof UnreadableRequest) return error;
    if (error instanceof WireError)
      return new EtcdError(grpcCode.internal, `grpc: error unmarshalling request: ${error.message}`);
    this.#runtime.logger.error("a call of etcd's protocol failed", { path: served.method.path, error });
    return etcdError('stopped');
  }
}

type Refusal = EtcdError | UnreadableRequest;

function refuse(stream: Http2Stream, { code, message }: Refusal): void {
  stream.finish({ code, message });
}
