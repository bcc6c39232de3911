import type { Socket } from 'node:net';
import { wholeCallOpening } from '@flotilla/protocol';
import { grpcStatus, type ListenAddress, parseListenAddress } from '@flotilla/rpc';
import type { BoundMethod, GrpcService, PortProtocol } from '@flotilla/rpc/server';
import { createCallProtocol, createRelayProtocol, http2Preface, openListeningPort } from '@flotilla/rpc/server';
import type { Runtime } from '@flotilla/runtime';
import { olderClientRefusal } from '@flotilla/scheduler-client';
import { AccessList } from '@flotilla/security';
import { CallGuard } from './access/call-guard.ts';
import type { ServerConfig } from './config.ts';
import { GrpcFront } from './grpc-front.ts';
import { OfferedMethods } from './offered-methods.ts';
import type { PortNeighbour } from './port-neighbour.ts';
import type { ClusterAddresses } from './transport/cluster-addresses.ts';

/** A gRPC server that listens. */
export interface GrpcServer {
  /** Where it listens, with the real port. */
  readonly address: ListenAddress;
  /**
   * Refuses new calls, ends endless ones, waits for the others for at most `shutdownTimeoutMs` or until `signal` aborts, then cuts off what is left.
   * Resolves with whether everything had ended by itself. May be called twice.
   */
  close(options?: { readonly signal?: AbortSignal | undefined }): Promise<'ended' | 'cutOff'>;
  /** Serves more on the same port; for a server that began with `awaitsMore`, once. */
  serveMore(more: ServedOnPort): void;
}

/** The services and protocols of a port. */
export interface ServedOnPort {
  readonly services: readonly GrpcService[];
  /** Protocols beside HTTP/2, recognised by the first bytes of a connection. */
  readonly protocols?: readonly PortProtocol[] | undefined;
  readonly neighbour?: PortNeighbour | undefined;
}

/** The options of `startGrpcServer`. */
export interface GrpcServerOptions extends ServedOnPort {
  /** `host:port`; `:port` is loopback, port 0 lets the system choose. */
  readonly listen: string;
  readonly config: ServerConfig;
  readonly runtime: Runtime;
  /** Users' permissions on a port with certificates. By default only nodes and root have any. */
  readonly access?: AccessList | undefined;
  /**
   * More will be served, by `serveMore`. Until then any other call is refused as not begun, so that a client may send a write again.
   * An answer that a method is unknown would be taken for that of an older version.
   */
  readonly awaitsMore?: boolean;
  /** With these, the port relays connections to the cluster's other processes. */
  readonly clusterAddresses?: ClusterAddresses | undefined;
}

const refusalOfOlderRelease: BoundMethod = {
  isPaced: false,
  answer: () => Promise.reject({ code: grpcStatus.INVALID_ARGUMENT, details: olderClientRefusal }),
};

/**
 * Serves `services` on an address, and on the same one what else is to share it.
 *
 * @throws {ServerError} with code `invalidAddress`, `addressInUse`, `addressNotAvailable`, `permissionDenied` or `listenFailed`.
 */
export async function startGrpcServer(options: GrpcServerOptions): Promise<GrpcServer> {
  const { config, runtime } = options;
  const wanted = parseListenAddress(options.listen);
  const access = runtime.certificates === undefined ? undefined : (options.access ?? new AccessList());
  const guard = new CallGuard({ access, logger: runtime.logger, nowMs: () => runtime.clock.wallMs() });
  const methods = new OfferedMethods(guard, config);
  const front = new GrpcFront(methods, config, runtime);
  front.isWhole = options.awaitsMore !== true;
  const http2: PortProtocol = {
    name: 'HTTP/2',
    opening: http2Preface,
    serve: (socket, identity) => front.accept(socket, identity),
    shutDown: (timeoutMs, signal) => front.shutDown(timeoutMs, signal),
  };
  const calls = { config, runtime, methodsFor: methods.overFrames.bind(methods), isWhole: () => front.isWhole };
  const protocols = [
    http2,
    createCallProtocol({ ...calls, opening: wholeCallOpening }),
    // Probes of links use the first opening too, but only releases before 0.8 make calls with it.
    createCallProtocol({ ...calls, methodsFor: () => () => refusalOfOlderRelease }),
  ];
  const { clusterAddresses } = options;
  if (clusterAddresses !== undefined) {
    protocols.push(createRelayProtocol({ isOfCluster: (address) => clusterAddresses.includes(address), runtime }));
  }
  const serve = (more: ServedOnPort): void => {
    for (const service of more.services) methods.add(service);
    protocols.push(...(more.protocols ?? []));
    front.neighbour = more.neighbour ?? front.neighbour;
  };
  serve(options);
  const port = await openListeningPort({
    address: wanted,
    protocols,
    serveOther: (socket, identity) => {
      if (front.neighbour === undefined) socket.destroy();
      else front.neighbour.serveHttp1(socket, identity);
    },
    servedToOtherUsers: (refusal) => probesOf(front.neighbour, refusal),
    servesUnchecked: () => front.neighbour?.serveUnchecked,
    runtime,
  });
  let closing: Promise<'ended' | 'cutOff'> | undefined;
  return {
    address: port.address,
    serveMore(more) {
      serve(more);
      front.isWhole = true;
    },
    close({ signal } = {}) {
      closing ??= (async () => {
        port.close();
        const [, ...outcomes] = await Promise.all([
          front.neighbour?.close(),
          ...protocols.map((protocol) => protocol.shutDown?.(config.shutdownTimeoutMs, signal)),
        ]);
        return outcomes.includes('cutOff') ? 'cutOff' : 'ended';
      })();
      return closing;
    },
  };
}

/** The probes and metrics of a port are its neighbour's. */
function probesOf(neighbour: PortNeighbour | undefined, refusal: string) {
  const serve = neighbour?.serveOtherUser?.bind(neighbour);
  if (serve === undefined) return undefined;
  return {
    protocols: [{ name: 'HTTP/2', opening: http2Preface, serve: (socket: Socket) => serve(socket, 'http2', refusal) }],
    serveOther: (socket: Socket) => serve(socket, 'http1', refusal),
  };
}
