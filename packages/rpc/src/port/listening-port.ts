import { lookup } from 'node:dns/promises';
import { createServer, type Server, type Socket } from 'node:net';
import type { Runtime } from '@flotilla/runtime';
import {
  Audit,
  type ConnectedPeer,
  describeIdentity,
  type Identity,
  refuseHttp1,
  SecureConnections,
  tlsOpening,
} from '@flotilla/security';
import { http2Preface } from '../http2/http2-frame.ts';
import { firstRequestMs } from '../limits.ts';
import { descriptorBudget, endsOf } from './descriptor-budget.ts';
import { formatListenAddress, type ListenAddress } from './listen-address.ts';
import { type UserCheck, userCheckOf } from './other-users.ts';
import { type PortProtocol, recognise } from './port-protocol.ts';
import { refuseHttp2 } from './refuse-http2.ts';
import { relayedOpening } from './relay-protocol.ts';
import { listenError } from './server-error.ts';

/** The protocols that connections are dispatched to, after TLS where it is required. */
interface Served {
  readonly protocols: readonly PortProtocol[];
  /** Takes connections that begin like none of the protocols; without it they are closed. */
  readonly serveOther?: ((socket: Socket, identity?: Identity) => void) | undefined;
}

/**
 * The options of `openListeningPort`. With `runtime.certificates`, all traffic is encrypted and clients must present a
 * certificate. Without them the port serves only its own user and root, unless `runtime.insecure` is set.
 */
export interface ListeningPortOptions extends Served {
  readonly address: ListenAddress;
  readonly runtime: Runtime;
  /**
   * Takes encrypted connections of unauthenticated clients, with the reason for the refusal. By default they are sent
   * the reason and closed.
   */
  readonly serveStranger?: ((socket: Socket, refusal: string) => void) | undefined;
  /**
   * What takes the connections of the machine's other users, on a port without certificates. It has to refuse everything but probes and
   * metrics. By default they are sent the reason and closed.
   */
  readonly servedToOtherUsers?: ((refusal: string) => Served | undefined) | undefined;
  /**
   * What takes the place of `serveOther` on such a port, for all users. It has to await the check before it answers anything but probes and
   * metrics, which so cost no look-up. By default the port checks each connection first.
   */
  readonly servesUnchecked?: (() => ((socket: Socket, checkUser: UserCheck) => void) | undefined) | undefined;
}

/** A port that listens. */
export interface ListeningPort {
  /** Where it listens, with the real port. */
  readonly address: ListenAddress;
  /** Takes no more connections. Those that a protocol has taken over are that protocol's to end; the others are closed. */
  close(): void;
}

/**
 * Listens on an address and hands each connection to the protocol that its first bytes belong to. A name is listened on at all of
 * its addresses that this machine has.
 *
 * @throws {ServerError} with code `addressInUse`, `addressNotAvailable`, `permissionDenied` or `listenFailed`.
 */
export async function openListeningPort(options: ListeningPortOptions): Promise<ListeningPort> {
  const reception = new Reception(options);
  const servers: Server[] = [];
  const close = (): void => {
    for (const server of servers) server.close();
    reception.close();
  };
  const { host } = options.address;
  let { port } = options.address;
  let missing: unknown;
  try {
    for (const address of await addressesOf(host)) {
      const server = createServer({ noDelay: true }, (socket) => reception.accept(socket));
      try {
        port = await listen(server, address, port);
        servers.push(server);
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'EADDRNOTAVAIL') throw error;
        missing = error;
      }
    }
    if (servers.length === 0) throw missing;
  } catch (error) {
    close();
    throw listenError(formatListenAddress(options.address), error);
  }
  return { address: { host, port }, close };
}

async function addressesOf(host: string): Promise<string[]> {
  const found = await lookup(host, { all: true, verbatim: true });
  return [...new Set(found.map(({ address }) => address))];
}

function listen(server: Server, host: string, port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ host, port }, () => {
      server.off('error', reject);
      const bound = server.address();
      resolve(typeof bound === 'object' && bound !== null ? bound.port : port);
    });
  });
}

/** The refusal sent to a client that connects without TLS where TLS is required. */
const clearRefusal =
  'this cluster uses TLS, and you do not: give --certs with the directory of a certificate, which `flotilla cert` makes';

/** Takes in connections: encrypts them where there are certificates, and hands each to its protocol. */
class Reception {
  readonly #options: ListeningPortOptions;
  readonly #undecided = new Set<Socket>();
  readonly #refused = new Set<Socket>();
  readonly #audit: Audit;
  readonly #secure: SecureConnections | undefined;
  readonly #outside: Served;
  /** The connections that other nodes have relayed, each by its `endsOf`. */
  readonly #relayed = new Set<string>();

  constructor(options: ListeningPortOptions) {
    this.#options = options;
    this.#audit = new Audit(options.runtime.logger);
    const { certificates, logger } = options.runtime;
    if (certificates === undefined) {
      this.#outside = options;
      return;
    }
    const secure = new SecureConnections({
      ...{ certificates, logger, offersHttp2: options.protocols.some(({ opening }) => opening === http2Preface) },
      isRelayed: (socket) => this.#relayed.has(endsOf(socket)),
      serve: (socket, peer) => this.#serveSecure(socket, peer),
    });
    this.#secure = secure;
    const tls: PortProtocol = { name: 'TLS', opening: tlsOpening, serve: (socket) => secure.accept(socket) };
    const refusing = this.#refusing(clearRefusal);
    this.#outside = { ...refusing, protocols: [tls, ...refusing.protocols] };
  }

  accept(socket: Socket): void {
    const { runtime } = this.#options;
    if (!descriptorBudget().admit(socket, runtime.logger, runtime.clock)) return;
    const checkUser = this.#secure === undefined ? userCheckOf(socket, runtime) : undefined;
    if (checkUser === undefined) this.#receive(socket, this.#outside);
    else this.#screen(socket, checkUser);
  }

  /** Waits for a connection's first bytes, which tell whether its user has to be checked at once. */
  #screen(socket: Socket, checkUser: UserCheck): void {
    const options = this.#options;
    const serve = (): void => void this.#receiveChecked(socket, checkUser);
    this.#greet(socket, {
      get protocols() {
        return [...options.protocols, { name: 'relayed', opening: relayedOpening }].map(({ name, opening }) => ({
          name,
          opening,
          serve,
        }));
      },
      serveOther: () => (options.servesUnchecked?.() ?? serve)(socket, checkUser),
    });
  }

  async #receiveChecked(socket: Socket, checkUser: UserCheck): Promise<void> {
    this.#undecided.add(socket.on('error', ignore));
    const refusal = await checkUser();
    this.#undecided.delete(socket);
    if (socket.destroyed) return;
    socket.off('error', ignore);
    if (refusal === undefined) this.#receive(socket, this.#outside);
    else this.#receive(socket, this.#options.servedToOtherUsers?.(refusal) ?? this.#refusing(refusal));
  }

  /** Greets a connection that may come from a relay. */
  #receive(socket: Socket, outside: Served): void {
    const relayed: PortProtocol = {
      name: 'relayed',
      opening: relayedOpening,
      serve: () => this.#acceptRelayed(socket, outside),
    };
    this.#greet(socket, {
      // Protocols may be added while a connection is still silent.
      get protocols() {
        return [...outside.protocols, relayed];
      },
      serveOther: outside.serveOther,
    });
  }

  /** Answers a relay, and then treats the connection as a new one of the relay's caller. */
  #acceptRelayed(socket: Socket, outside: Served): void {
    const ends = endsOf(socket);
    this.#relayed.add(ends);
    socket.once('close', () => this.#relayed.delete(ends));
    socket.read(relayedOpening.length);
    this.#greet(socket, outside);
    socket.write(relayedOpening);
  }

  /** Ends the connections that no protocol has taken over. */
  close(): void {
    this.#secure?.close();
    for (const socket of [...this.#undecided, ...this.#refused]) socket.destroy();
  }

  #serveSecure(socket: Socket, { identity, refusal }: ConnectedPeer): void {
    const { serveStranger } = this.#options;
    if (identity !== undefined) {
      if (identity.type === 'node') descriptorBudget().sparePlaceOf(socket)?.keep();
      this.#greet(socket, this.#options, identity);
      return;
    }
    if (serveStranger !== undefined) {
      serveStranger(socket, refusal);
      return;
    }
    this.#greet(socket, this.#refusing(refusal));
  }

  #refusing(reason: string): Served {
    const refuse = (answer: (socket: Socket, reason: string) => void) => (socket: Socket) => {
      this.#audit.note('refusal', 'nobody', { from: socket.remoteAddress, reason });
      this.#refused.add(socket);
      socket.once('close', () => this.#refused.delete(socket));
      answer(socket, reason);
    };
    const serve = refuse((socket) => refuseHttp2(socket, reason, this.#options.runtime.timers));
    const http2: PortProtocol = { name: 'HTTP/2', opening: http2Preface, serve };
    return { protocols: [http2], serveOther: refuse(refuseHttp1) };
  }

  /** Reads a connection's first bytes, puts them back, and hands it on. */
  #greet(socket: Socket, served: Served, identity?: Identity): void {
    let header: Buffer = Buffer.alloc(0);
    const timer = this.#options.runtime.timers.after(firstRequestMs, () => socket.destroy());
    const leave = (): void => {
      timer.cancel();
      this.#undecided.delete(socket);
      socket.off('readable', read);
      socket.off('error', ignore);
      socket.off('close', leave);
    };
    const read = (): void => {
      // Without a size, `read` gives only the first of the buffered chunks, and no event tells of the others.
      const chunk = socket.read(socket.readableLength) as Buffer | null;
      if (chunk === null) return;
      header = header.length === 0 ? chunk : Buffer.concat([header, chunk]);
      const protocol = recognise(header, served.protocols);
      if (protocol === undefined) {
        // If the caller has ended behind these bytes, only a further read finds that end.
        socket.read(0);
        return;
      }
      leave();
      if (protocol !== 'none' && protocol.isForFirstHop === true && this.#relayed.has(endsOf(socket))) {
        socket.on('error', ignore).destroy();
        return;
      }
      const serve = protocol === 'none' ? served.serveOther : serveOf(protocol, identity);
      if (serve === undefined) {
        if (protocol !== 'none') {
          const reason = `${protocol.name}: for nodes of the cluster`;
          this.#audit.note('refusal', describeIdentity(identity), { from: socket.remoteAddress, reason });
        }
        socket.on('error', ignore);
        socket.destroy();
        return;
      }
      socket.unshift(header);
      serve(socket, identity);
    };
    this.#undecided.add(socket);
    socket.on('error', ignore);
    socket.on('close', leave);
    socket.on('readable', read);
  }
}

/** The protocol's handler for a connection; `undefined` when the client is not allowed to use the protocol. */
function serveOf(protocol: PortProtocol, identity: Identity | undefined): PortProtocol['serve'] | undefined {
  const isRefused = protocol.isForNodes === true && identity !== undefined && identity.type !== 'node';
  if (isRefused) return undefined;
  return (socket) => {
    const place = descriptorBudget().sparePlaceOf(socket);
    if (protocol.isForNodes === true) place?.keep();
    if (protocol.isForClients === true && place?.refusal() !== undefined) socket.destroy();
    else protocol.serve(socket, identity);
  };
}

/** An error of a connection is followed by its close. */
function ignore(): void {}
