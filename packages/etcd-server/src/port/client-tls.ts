import { constants, createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { createSecureContext, createServer, type SecureContextOptions, type Server, type TLSSocket } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import { firstRequestMs } from '@flotilla/rpc';
import type { Runtime } from '@flotilla/runtime';
import { CertificateError } from '@flotilla/security';
import type { ConnectedClient } from '../front/connected-client.ts';

/** etcd's options for the TLS of its clients. The files are in PEM form. */
export interface ClientCertificates {
  readonly certFile: string;
  readonly keyFile: string;
  /** With it, every client must show a certificate that one of these authorities has signed. */
  readonly trustedCaFile?: string | undefined;
  /** Whether the common name of a client's certificate is its user. */
  readonly clientCertAuth?: boolean | undefined;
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
  #current: SecureContextOptions;
  #refreshing: Promise<void> | undefined;
  /** Why the files could not be used when they were last read. */
  #failure = '';

  private constructor(files: ClientCertificates, current: SecureContextOptions, world: World) {
    this.#files = files;
    this.#current = current;
    this.#world = world;
  }

  /** @throws {CertificateError} */
  static async open(files: ClientCertificates, world: World): Promise<ClientTls> {
    const current = await readFiles(files);
    check(files, current, world.clock.wallMs());
    return new ClientTls(files, current, world);
  }

  /** Returns the function that takes over connections, from their first byte on. `serve` gets those whose handshake succeeds. */
  acceptor(serve: (socket: TLSSocket, client: ConnectedClient) => void): (socket: Socket) => void {
    const { clientCertAuth = false, trustedCaFile } = this.#files;
    const requestCert = trustedCaFile !== undefined;
    const server = createServer({
      ...{ ...this.#current, requestCert, rejectUnauthorized: requestCert, handshakeTimeout: firstRequestMs },
      // Clients of gRPC offer HTTP/2 alone.
      ALPNProtocols: ['http/1.1', 'h2'],
    });
    server.on('secureConnection', (socket) =>
      serve(socket, clientCertAuth ? { commonName: commonNameOf(socket) } : {}),
    );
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
      const next = await readFiles(this.#files);
      if (!isDeepStrictEqual(next, this.#current)) {
        check(this.#files, next, clock.wallMs());
        for (const server of this.#servers) server.setSecureContext(next);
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

/** Of several common names the last one counts, as in Go. */
function commonNameOf(socket: TLSSocket): string {
  return [socket.getPeerCertificate().subject?.CN ?? ''].flat().at(-1) ?? '';
}

async function readFiles({ certFile, keyFile, trustedCaFile }: ClientCertificates): Promise<SecureContextOptions> {
  const read = (path: string): Promise<Buffer> =>
    readFile(path).catch((cause: Error) => {
      throw new CertificateError(`cannot read ${path}: ${cause.message}`, { cause });
    });
  return {
    cert: await read(certFile),
    key: await read(keyFile),
    ...(trustedCaFile === undefined ? {} : { ca: await read(trustedCaFile) }),
    minVersion: 'TLSv1.2',
    // A session that is resumed would carry a name on for longer than its certificate says.
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
}

function check(
  { certFile, keyFile, trustedCaFile }: ClientCertificates,
  read: SecureContextOptions,
  nowMs: number,
): void {
  const attempt = <T>(failure: string, task: () => T): T => {
    try {
      return task();
    } catch (cause) {
      throw new CertificateError(failure, { cause });
    }
  };
  const parse = (path: string, pem: unknown) =>
    attempt(`${path} is not a certificate in PEM form`, () => new X509Certificate(String(pem)));
  const own = parse(certFile, read.cert);
  if (Date.parse(own.validTo) <= nowMs) throw new CertificateError(`${certFile} expired on ${own.validTo}`);
  if (trustedCaFile !== undefined) parse(trustedCaFile, read.ca);
  const isPair = attempt(`${keyFile} is not a private key in PEM form`, () =>
    own.checkPrivateKey(createPrivateKey(String(read.key))),
  );
  if (!isPair) throw new CertificateError(`${keyFile} is not the key of ${certFile}`);
  attempt(`TLS cannot use ${certFile}: its key may be too weak`, () => createSecureContext(read));
}
