import { connect as connectInClear, isIP, type Socket } from 'node:net';
import { connect as connectSecurely, type TLSSocket } from 'node:tls';
import { type Certificates, hostOf, portOf, type Runtime } from '@flotilla/runtime';
import { askToRelay } from './relay-request.ts';
import { secureContextOf } from './secure-context.ts';
import { wrongNameError } from './server-name.ts';
import { TrustWatch } from './trust-watch.ts';

/** The part of the runtime that determines how connections are made. */
export type Connecting = Pick<Runtime, 'certificates' | 'links'>;

/** A direct connection to a port of the cluster; `readyEvent` is emitted when it can be used. */
export function openSocket(
  {
    host,
    port,
    allowHalfOpen = false,
    protocols,
  }: {
    readonly host: string;
    readonly port: number;
    readonly allowHalfOpen?: boolean;
    /** The application protocols that TLS offers. */
    readonly protocols?: string[] | undefined;
  },
  { certificates }: Connecting,
): { readonly socket: Socket; readonly readyEvent: 'connect' | 'secureConnect' } {
  if (certificates === undefined)
    return { socket: connectInClear({ host, port, allowHalfOpen, noDelay: true }), readyEvent: 'connect' };
  const socket = connectSecurely({
    ...{ port, allowHalfOpen, ALPNProtocols: protocols },
    ...tlsOptionsOf(host, certificates),
  });
  socket.setNoDelay(true);
  followServer(socket, certificates);
  return { socket, readyEvent: 'secureConnect' };
}

/** A connection that is being made. */
export interface Dialled {
  /** The TCP connection, or its first TLS session. Destroying it ends the connection at any stage. */
  readonly transport: Socket;
  /** Resolves with the socket that leads to the address, encrypted where there are certificates. */
  readonly connected: Promise<Socket>;
}

/** Connects to an address of the cluster, directly or through the node at `via`. Either side may end its half of the connection first. */
export function dial(
  address: string,
  via: string | undefined,
  { certificates }: Connecting,
  protocols?: string[],
): Dialled {
  const first = via ?? address;
  const place = {
    host: hostOf(first),
    port: portOf(first),
    allowHalfOpen: true,
    protocols: via === undefined ? protocols : undefined,
  };
  const { readyEvent, socket: transport } = openSocket(place, { certificates });
  const relay = async (): Promise<Socket> => {
    await askToRelay(transport, address);
    return encrypt(transport, address, certificates, protocols);
  };
  const ready = whenReady(transport, readyEvent);
  return { transport, connected: via === undefined ? ready : ready.then(relay) };
}

/**
 * Begins TLS with the server at `address`, over a connection that leads there, and offers the application `protocols`. Without certificates
 * the connection stays as it is.
 */
export async function encrypt(
  socket: Socket,
  address: string,
  certificates?: Certificates,
  protocols?: string[],
): Promise<Socket> {
  if (certificates === undefined) return socket;
  if (socket.destroyed) throw new Error('the connection ended before it was encrypted');
  const options = { socket, ...tlsOptionsOf(hostOf(address), certificates), ALPNProtocols: protocols };
  const encrypted = connectSecurely(options);
  followServer(encrypted, certificates);
  return whenReady(encrypted, 'secureConnect');
}

const serverWatches = new WeakMap<Certificates, TrustWatch>();

/** Has the connection retired when its server is no longer vouched for. */
function followServer(socket: TLSSocket, certificates: Certificates): void {
  socket.once('secureConnect', () => {
    const known = serverWatches.get(certificates);
    const watch = known ?? new TrustWatch(certificates.current.authorities);
    if (known === undefined) certificates.follow(({ authorities }) => watch.trust(authorities));
    serverWatches.set(certificates, watch);
    watch.add(socket);
  });
}

function tlsOptionsOf(host: string, certificates: Certificates) {
  return {
    host,
    secureContext: secureContextOf(certificates),
    ...(isIP(host) === 0 ? { servername: host } : {}),
    checkServerIdentity: (_name: string, certificate: Parameters<typeof wrongNameError>[1]) =>
      wrongNameError(host, certificate, certificates),
  };
}

/** Leaves a listener for errors on the socket, so that a late one does not end the process. */
function whenReady(socket: Socket, readyEvent: string): Promise<Socket> {
  return new Promise((resolve, reject) => {
    socket.once(readyEvent, () => resolve(socket));
    socket.on('error', reject);
    socket.once('close', () => reject(new Error('the connection ended before it was made')));
  });
}
