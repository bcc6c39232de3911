import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import { firstRequestMs } from '@flotilla/rpc';
import {
  type CertificateSet,
  createSystemTimers,
  type Runtime,
  type TimerHandle,
  type TlsLimits,
} from '@flotilla/runtime';
import { Audit, checkPemFiles, commonNameOf, readPemFiles, secureContextOptions, TrustWatch } from '@flotilla/security';
import type { ConnectedClient } from '../front/connected-client.ts';

/** etcd's options for the TLS of its clients. The files are in PEM form. */
export interface ClientCertificates {
  readonly certFile: string;
  readonly keyFile: string;
  /** With it, every client must show a certificate that one of these authorities has signed. */
  readonly trustedCaFile?: string | undefined;
  /** Whether the common name of a client's certificate is its user. */
  readonly clientCertAuth?: boolean | undefined;
  readonly limits?: TlsLimits | undefined;
}

/** How often the files are looked at while clients with certificates are connected. */
const lookEveryMs = 2_000;

type World = Pick<Runtime, 'clock' | 'logger'>;

/**
 * The server's end of TLS with the certificates of an etcd. The authority of such a certificate is not the cluster's, so an identity that
 * it claims is never read. As in etcd, each new connection gets the files as they are then. Unlike in etcd, a
 * connection ends when its client's authority is withdrawn or its certificate expires.
 */
export class ClientTls {
  readonly #files: ClientCertificates;
  readonly #world: World;
  readonly #servers: Server[] = [];
  readonly #trust: TrustWatch | undefined;
  #looking: TimerHandle | undefined;
  #current: CertificateSet;
  #refreshing: Promise<void> | undefined;
  /** Why the files could not be used when they were last read. */
  #failure = '';

  private constructor(files: ClientCertificates, current: CertificateSet, world: World) {
    this.#files = files;
    this.#current = current;
    this.#world = world;
    if (files.trustedCaFile === undefined) return;
    const audit = new Audit(world.logger);
    this.#trust = new TrustWatch(current.authorities, ({ remoteAddress: from }, certificate, reason) => {
      audit.note('end of a connection', `etcd client ${commonNameOf(certificate)}`, { from, reason });
    });
  }

  /** @throws {CertificateError} */
  static async open(files: ClientCertificates, world: World): Promise<ClientTls> {
    const current = await readPemFiles(files);
    checkPemFiles(files, current, world.clock.wallMs());
    return new ClientTls(files, current, world);
  }

  /** Whether every client has to show a certificate. */
  get verifiesClients(): boolean {
    return this.#files.trustedCaFile !== undefined;
  }

  /** Returns the function that takes over connections, from their first byte on. `serve` gets those whose handshake succeeds. */
  acceptor(
    offersHttp2: boolean,
    serve: (socket: TLSSocket, client: ConnectedClient) => void,
  ): (socket: Socket) => void {
    const { clientCertAuth = false, limits, trustedCaFile } = this.#files;
    const requestCert = trustedCaFile !== undefined;
    const server = createServer({
      ...secureContextOptions(this.#current, limits),
      requestCert,
      rejectUnauthorized: requestCert,
      handshakeTimeout: firstRequestMs,
      // A proxy offers both protocols, also for gRPC. Other requests are served over HTTP/2 as well.
      ALPNProtocols: offersHttp2 ? ['h2', 'http/1.1'] : ['http/1.1'],
    });
    server.on('secureConnection', (socket) => {
      this.#follow(socket);
      serve(socket, clientCertAuth ? clientOf(socket) : {});
    });
    server.on('tlsClientError', (error, socket) => {
      const { code = error.message } = error as NodeJS.ErrnoException;
      const reason = socket.authorizationError ? String(socket.authorizationError) : code;
      // A probe that only opens the port is no news.
      const level = reason === 'ECONNRESET' ? 'debug' : 'warn';
      this.#world.logger[level]('the handshake of an etcd client has failed', { from: socket.remoteAddress, reason });
      socket.destroy();
    });
    this.#servers.push(server);
    return (socket) => {
      socket.on('error', () => {});
      this.#refreshing ??= this.#refresh();
      void this.#refreshing.then(() => socket.destroyed || server.emit('connection', socket));
    };
  }

  #follow(socket: TLSSocket): void {
    const trust = this.#trust;
    if (trust === undefined) return;
    trust.add(socket);
    this.#looking ??= createSystemTimers({ unref: true }).every(lookEveryMs, () => {
      if (trust.isEmpty) {
        this.#looking?.cancel();
        this.#looking = undefined;
      } else this.#refreshing ??= this.#refresh();
    });
  }

  async #refresh(): Promise<void> {
    const { clock, logger } = this.#world;
    try {
      const next = await readPemFiles(this.#files);
      if (!isDeepStrictEqual(next, this.#current)) {
        checkPemFiles(this.#files, next, clock.wallMs());
        for (const server of this.#servers) server.setSecureContext(secureContextOptions(next, this.#files.limits));
        this.#trust?.trust(next.authorities);
        this.#current = next;
        logger.info("new certificates are in use for etcd's clients", { file: this.#files.certFile });
      }
      this.#failure = '';
    } catch (error) {
      const reason = (error as Error).message;
      if (reason !== this.#failure) logger.warn("the former certificates stay in use for etcd's clients", { reason });
      this.#failure = reason;
    }
    this.#refreshing = undefined;
  }
}

function clientOf(socket: TLSSocket): ConnectedClient {
  const { raw } = socket.getPeerCertificate();
  return { commonName: raw === undefined ? '' : commonNameOf(new X509Certificate(raw)) };
}
