import type { Socket } from 'node:net';
import type { GrpcSession, ServeCall, UserCheck } from '@flotilla/rpc/server';
import type { Identity } from '@flotilla/security';

/** etcd's server on a node's port, which takes what is not for the port's own services. */
export interface PortNeighbour {
  /** Whether a call of gRPC is this server's. */
  servesPath(path: string): boolean;
  /** What serves this server's calls on one of the port's connections. On a port with certificates, `identity` is the client's. */
  callsOf(session: GrpcSession, identity: Identity | undefined): ServeCall;
  /** Takes connections that are neither HTTP/2 nor one of the port's other protocols. */
  serveHttp1(socket: Socket, identity?: Identity): void;
  /**
   * Takes a connection of another user of the machine, on a port without certificates, and answers only probes and `/metrics` there.
   * Without this the port refuses such a connection.
   */
  serveOtherUser?(socket: Socket, protocol: 'http1' | 'http2', refusal: string): void;
  /** Takes the place of `serveHttp1` on such a port, for all users. It awaits the check before it answers more than probes and `/metrics`. */
  readonly serveUnchecked?: (socket: Socket, checkUser: UserCheck) => void;
  /** Ends what it serves; resolves once that is done. */
  close(): Promise<void>;
}
