import type { Socket } from 'node:net';
import { descriptorBudget } from '@flotilla/rpc';
import {
  answerOf,
  type BoundMethod,
  type GrpcService,
  type GrpcSession,
  type Http2Stream,
  handlerOverFrames,
  http2Error,
  serveBoundMethod,
  serveByHandler,
} from '@flotilla/rpc/server';
import type { Clock } from '@flotilla/runtime';
import type { Identity } from '@flotilla/security';
import type { MethodDefinition, UntypedHandleCall } from '@grpc/grpc-js';
import type { CallGuard, GrpcHandler, OfferedAnswer, Peer } from './access/call-guard.ts';
import type { ServerConfig } from './config.ts';

/** The one list of a port's methods, from which each connection is served under its own identity, over frames or over gRPC. */
export class OfferedMethods {
  readonly #guard: CallGuard;
  readonly #config: ServerConfig;
  readonly #clock: Clock;
  readonly #services: GrpcService[] = [];
  readonly #answers = new Map<string, OfferedAnswer>();
  /** Streams, and single calls whose handlers a program has written for grpc-js. */
  readonly #handlers = new Map<
    string,
    { readonly method: MethodDefinition<unknown, unknown>; readonly handler: GrpcHandler }
  >();

  constructor(guard: CallGuard, config: ServerConfig, clock: Clock) {
    this.#guard = guard;
    this.#config = config;
    this.#clock = clock;
  }

  /** Offers a service, also on the connections that are open. */
  add(service: GrpcService): void {
    this.#services.push(service);
    for (const [name, method] of Object.entries(service.definition)) {
      const { originalName = name, path, responseSerialize: encode } = method;
      const handler = (service.implementation[name] ?? service.implementation[originalName]) as GrpcHandler | undefined;
      const answer = answerOf(handler);
      if (answer !== undefined) this.#answers.set(path, { path, answer, encode });
      else if (handler !== undefined) this.#handlers.set(path, { method, handler });
    }
  }

  has(path: string): boolean {
    return this.#answers.has(path) || this.#handlers.has(path);
  }

  /** The single calls of a connection of frames, by path. */
  overFrames(socket: Socket, identity: Identity | undefined): (path: string) => BoundMethod | undefined {
    const peer = peerOf(socket, identity);
    return (path) => {
      const offered = this.#answers.get(path);
      if (offered !== undefined) return this.#guard.bind(offered, peer);
      const own = this.#handlers.get(path);
      if (own === undefined || own.method.requestStream || own.method.responseStream) return undefined;
      return handlerOverFrames(own.method, this.#guard.guard(own.method, own.handler, peer), peer.from);
    };
  }

  /** The calls of a connection of gRPC, for paths that the port `has`. */
  overGrpc(session: GrpcSession, peer: Peer): (stream: Http2Stream, path: string) => void {
    const { maxConcurrentStreams, maxMessageBytes } = this.#config;
    const nowMs = (): number => this.#clock.wallMs();
    // A call runs on when its stream is reset, so the limit of streams alone would not bound a client that resets each one at once.
    let underWay = 0;
    const end = (): void => {
      underWay -= 1;
    };
    const counted = ({ answer, isPaced }: BoundMethod): BoundMethod => ({
      isPaced,
      answer: (request, origin) => {
        underWay += 1;
        return answer(request, origin).finally(end);
      },
    });
    return (stream, path) => {
      const offered = this.#answers.get(path);
      const own = this.#handlers.get(path);
      if (underWay >= 2 * maxConcurrentStreams) stream.reset(http2Error.refusedStream);
      else if (offered !== undefined)
        serveBoundMethod(session, stream, counted(this.#guard.bind(offered, peer)), maxMessageBytes);
      else if (own !== undefined) {
        const handler = this.#guard.guard(own.method, own.handler, peer) as UntypedHandleCall;
        serveByHandler(session, stream, { definition: own.method, handler, maxMessageBytes, from: peer.from, nowMs });
      }
    };
  }

  /** Ends the calls that would go on for ever. */
  drain(): void {
    for (const service of this.#services) service.drain?.();
  }
}

/** The other end of a connection. */
export function peerOf(socket: Socket, identity: Identity | undefined): Peer {
  return {
    identity,
    from: `${socket.remoteAddress}:${socket.remotePort}`,
    sparePlace: descriptorBudget().sparePlaceOf(socket),
  };
}
