import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import { firstRequestMs } from '@flotilla/rpc';
import type { CertificateSet, Runtime, TlsLimits } from '@flotilla/runtime';
import { checkPemFiles, commonNameOf, readPemFiles, secureContextOptions } from '@flotilla/security';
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

type World = Pick<Runtime, 'clock' | 'logger'>;

/**
 * The server's end of TLS with the certificates of an etcd. The authority of such a certificate is not the cluster's, so an identity that
 * it claims is never read. As in etcd, each new connection gets the files as they are then.
 */
export class ClientTls {
  readonly #files: ClientCertificates;
  readonly #world: World;
  readonly #servers: Server[] = [];
  #current: CertificateSet;
  #refreshing: Promise<void> | undefined;
  /** Why the files could not be used when they were last read. */
  #failure = '';

  private constructor(files: ClientCertificates, current: CertificateSet, world: World) {
    this.#files = files;
    this.#current = current;
    this.#world = world;
  }

  /** @throws {CertificateError} */
  static async open(files: ClientCertificates, world: World): Promise<ClientTls> {
    const current = await readPemFiles(files);
    checkPemFiles(files, current, world.clock.wallMs());
    return new ClientTls(files, current, world);
  }

  /** Returns the function that takes over connections, from their first byte on. `serve` gets those whose handshake succeeds. */
  acceptor(serve: (socket: TLSSocket, client: ConnectedClient) => void): (socket: Socket) => void {
    const { clientCertAuth = false, limits, trustedCaFile } = this.#files;
    const requestCert = trustedCaFile !== undefined;
    const server = createServer({
      ...secureContextOptions(this.#current, limits),
      requestCert,
      rejectUnauthorized: requestCert,
      handshakeTimeout: firstRequestMs,
      // Clients of gRPC offer HTTP/2 alone.
      ALPNProtocols: ['http/1.1', 'h2'],
    });
    server.on('secureConnection', (socket) => serve(socket, clientCertAuth ? clientOf(socket) : {}));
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

  async #refresh(): Promise<void> {
    const { clock, logger } = this.#world;
    try {
      const next = await readPemFiles(this.#files);
      if (!isDeepStrictEqual(next, this.#current)) {
        checkPemFiles(this.#files, next, clock.wallMs());
        for (const server of this.#servers) server.setSecureContext(secureContextOptions(next, this.#files.limits));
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
