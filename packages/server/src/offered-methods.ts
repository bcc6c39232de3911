import type { Socket } from 'node:net';
import { descriptorBudget } from '@flotilla/rpc';
import {
  type BoundMethod,
  type GrpcService,
  type GrpcSession,
  http2Error,
  type ServeCall,
  type ServiceMethod,
  serveBoundMethod,
  serveStreamMethod,
} from '@flotilla/rpc/server';
import type { Identity } from '@flotilla/security';
import type { CallGuard, Peer } from './access/call-guard.ts';
import type { ServerConfig } from './config.ts';

/** The one list of a port's methods, from which each connection is served under its own identity, over frames or over gRPC. */
export class OfferedMethods {
  readonly #guard: CallGuard;
  readonly #config: ServerConfig;
  readonly #services: GrpcService[] = [];
  readonly #methods = new Map<string, ServiceMethod>();

  constructor(guard: CallGuard, config: ServerConfig) {
    this.#guard = guard;
    this.#config = config;
  }

  /** Offers a service, also on the connections that are open. */
  add(service: GrpcService): void {
    this.#services.push(service);
    for (const served of service.methods) this.#methods.set(served.method.path, served);
  }

  has(path: string): boolean {
    return this.#methods.has(path);
  }

  /** The single calls of a connection of frames, by path. */
  overFrames(socket: Socket, identity: Identity | undefined): (path: string) => BoundMethod | undefined {
    const peer = peerOf(socket, identity);
    return (path) => {
      const served = this.#methods.get(path);
      return served?.type === 'unary' ? this.#guard.bind(served, peer) : undefined;
    };
  }

  /** The calls of a connection of gRPC, for paths that the port `has`. */
  overGrpc(session: GrpcSession, peer: Peer): ServeCall {
    const { maxConcurrentStreams, maxMessageBytes } = this.#config;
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
      const served = this.#methods.get(path) as ServiceMethod;
      if (underWay >= 2 * maxConcurrentStreams) stream.reset(http2Error.refusedStream);
      else if (served.type === 'unary')
        serveBoundMethod(session, stream, counted(this.#guard.bind(served, peer)), maxMessageBytes);
      else
        void serveStreamMethod(session, stream, served, maxMessageBytes, (call, token) =>
          this.#guard.admitStream(call, path, peer, token),
        );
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
