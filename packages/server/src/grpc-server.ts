import type { Socket } from 'node:net';
import { type ListenAddress, parseListenAddress } from '@flotilla/rpc';
import type { GrpcService, PortProtocol } from '@flotilla/rpc/server';
import {
  createCallProtocol,
  createRelayProtocol,
  Http2Openings,
  http2Preface,
  openListeningPort,
} from '@flotilla/rpc/server';
import type { Runtime } from '@flotilla/runtime';
import { AccessList, type Identity } from '@flotilla/security';
import { CallGuard } from './access/call-guard.ts';
import type { ServerConfig } from './config.ts';
import { OfferedMethods, peerOf } from './offered-methods.ts';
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

/** Another server on the same port, which takes the connections that are not for the gRPC server. */
export interface PortNeighbour {
  /** Whether an HTTP/2 connection is this server's, by the path of its first request. */
  servesPath(path: string): boolean;
  /** On a port with certificates, `identity` is the client's. */
  serveHttp2(socket: Socket, identity?: Identity): void;
  /** Takes connections that are neither HTTP/2 nor one of the port's other protocols. */
  serveHttp1(socket: Socket, identity?: Identity): void;
  /** Ends what it serves; resolves once that is done. */
  close(): Promise<void>;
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
  let neighbour: PortNeighbour | undefined;
  let isWhole = options.awaitsMore !== true;
  const openings = new Http2Openings(runtime.timers);
  const http2: PortProtocol = {
    name: 'HTTP/2',
    opening: http2Preface,
    serve: (socket, identity) => {
      const peer = peerOf(socket, identity);
      openings.open(socket, (opened, path) => {
        if (path !== undefined && neighbour?.servesPath(path) === true) {
          const refusal = peer.sparePlace?.refusal();
          if (refusal === undefined) neighbour.serveHttp2(opened, identity);
          else openings.turnAway(opened, refusal);
        } else if (isWhole || methods.has(path)) methods.serveGrpc(opened, peer);
        else openings.turnAway(opened, 'the server is still starting');
      });
    },
  };
  const methodsFor = methods.overFrames.bind(methods);
  const protocols = [http2, createCallProtocol({ config, runtime, methodsFor, isWhole: () => isWhole })];
  const { clusterAddresses } = options;
  if (clusterAddresses !== undefined) {
    protocols.push(createRelayProtocol({ isOfCluster: (address) => clusterAddresses.includes(address), runtime }));
  }
  const serve = (more: ServedOnPort): void => {
    for (const service of more.services) methods.add(service);
    protocols.push(...(more.protocols ?? []));
    neighbour = more.neighbour ?? neighbour;
  };
  serve(options);
  const port = await openListeningPort({
    address: wanted,
    protocols,
    serveOther: (socket, identity) => {
      if (neighbour === undefined) socket.destroy();
      else neighbour.serveHttp1(socket, identity);
    },
    runtime,
  });
  let closing: Promise<'ended' | 'cutOff'> | undefined;
  return {
    address: port.address,
    serveMore(more) {
      serve(more);
      isWhole = true;
    },
    close({ signal } = {}) {
      closing ??= (async () => {
        port.close();
        openings.close();
        const [, ...outcomes] = await Promise.all([
          neighbour?.close(),
          methods.shutDown(runtime.timers, signal),
          ...protocols.map((protocol) => protocol.shutDown?.(config.shutdownTimeoutMs, signal)),
        ]);
        return outcomes.includes('cutOff') ? 'cutOff' : 'ended';
      })();
      return closing;
    },
  };
}
