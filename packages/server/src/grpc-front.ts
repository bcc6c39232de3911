import type { Socket } from 'node:net';
import { type GrpcSession, GrpcSessions, mostStreams, refuseUnknown, type ServeCall } from '@flotilla/rpc/server';
import type { Runtime } from '@flotilla/runtime';
import type { Identity } from '@flotilla/security';
import type { Peer } from './access/call-guard.ts';
import { defaultServerConfig, type ServerConfig } from './config.ts';
import { type OfferedMethods, peerOf } from './offered-methods.ts';
import type { PortNeighbour } from './port-neighbour.ts';

/** The one HTTP/2 server of a port. It gives each call to the port's own services or to the neighbour, by the call's path. */
export class GrpcFront {
  neighbour: PortNeighbour | undefined;
  /** Whether the port has all its methods. Until then a call of any other is refused as not begun. */
  isWhole = false;
  readonly #methods: OfferedMethods;
  readonly #sessions: GrpcSessions;

  constructor(methods: OfferedMethods, config: ServerConfig, { clock, logger, timers }: Runtime) {
    const probes = {
      everyMs: config.keepaliveTimeMs ?? defaultServerConfig.keepaliveTimeMs,
      patienceMs: config.keepaliveTimeoutMs ?? defaultServerConfig.keepaliveTimeoutMs,
    };
    this.#methods = methods;
    this.#sessions = new GrpcSessions({ maxStreams: config.maxConcurrentStreams, probes, clock, logger, timers });
  }

  /** Takes over a connection, from its first byte on. */
  accept(socket: Socket, identity: Identity | undefined): void {
    const peer = peerOf(socket, identity);
    const serveHttp1 = (plain: Socket): void => {
      if (this.neighbour === undefined) plain.destroy();
      else this.neighbour.serveHttp1(plain, identity);
    };
    this.#sessions.accept(socket, (session) => this.#callsOf(session, peer), serveHttp1);
  }

  /** Ends endless calls, waits for the others for at most `timeoutMs` or until `signal` aborts, and cuts off what is left. */
  shutDown(timeoutMs: number, signal?: AbortSignal): Promise<'ended' | 'cutOff'> {
    this.#methods.drain();
    return this.#sessions.close(timeoutMs, signal);
  }

  #callsOf(session: GrpcSession, peer: Peer): ServeCall {
    const own = this.#methods.overGrpc(session, peer);
    let shared: ServeCall | undefined;
    return (stream, path) => {
      const { neighbour } = this;
      if (neighbour?.servesPath(path) === true) {
        const refusal = shared === undefined ? peer.sparePlace?.refusal() : undefined;
        if (refusal !== undefined) session.turnAway(stream, refusal);
        else {
          shared ??= neighbour.callsOf(session, peer.identity);
          // Each watch of etcd's protocol may have a stream.
          session.connection.allowStreams(mostStreams);
          shared(stream, path);
        }
      } else if (this.#methods.has(path)) own(stream, path);
      else if (this.isWhole) refuseUnknown(stream, path);
      else session.turnAway(stream, 'the server is still starting');
    };
  }
}
