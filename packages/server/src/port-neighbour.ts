import type { Socket } from 'node:net';
import type { GrpcSession, ServeCall } from '@flotilla/rpc/server';
import type { Identity } from '@flotilla/security';

/** Another server on the same port, which takes what is not for the port's own services. */
export interface PortNeighbour {
  /** Whether a request of HTTP/2 is this server's. */
  servesPath(path: string): boolean;
  /** Takes a connection whose first request is this server's. On a port with certificates, `identity` is the client's. */
  serveHttp2(socket: Socket, identity?: Identity): void;
  /** Takes connections that are neither HTTP/2 nor one of the port's other protocols. */
  serveHttp1(socket: Socket, identity?: Identity): void;
  /**
   * Takes a connection of another user of the machine, on a port without certificates, and answers only probes and `/metrics` there.
   * Without this the port refuses such a connection.
   */
  serveOtherUser?(socket: Socket, protocol: 'http1' | 'http2'): void;
  /** Ends what it serves; resolves once that is done. */
  close(): Promise<void>;
}

type CallsOf = (session: GrpcSession, identity: Identity | undefined) => ServeCall;

const sharedCalls = new WeakMap<PortNeighbour['serveHttp2'], CallsOf>();

/** Lets a port give a neighbour single calls on connections that the port keeps, in the place of `serveHttp2`. */
export function sharingConnections(neighbour: PortNeighbour, callsOf: CallsOf): PortNeighbour {
  sharedCalls.set(neighbour.serveHttp2, callsOf);
  return neighbour;
}

/** What serves a neighbour's calls on the port's connections; `undefined` for a neighbour that takes whole connections. */
export function sharedCallsOf(neighbour: PortNeighbour): CallsOf | undefined {
  return sharedCalls.get(neighbour.serveHttp2);
}
