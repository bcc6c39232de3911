import { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket } from 'node:tls';
import { type Certificates, isLoopback, type Logger, type PeerCertificates } from '@flotilla/runtime';
import { Audit } from './audit.ts';
import { describeIdentity, type Identity, identityOf } from './identity.ts';
import { isOwnCertificate, PeerAddresses, peerRefusalOf } from './peer-certificates.ts';
import { secureContextOptions } from './secure-context.ts';
import { TrustWatch } from './trust-watch.ts';

/** The first bytes of every TLS connection: a handshake record. */
export const tlsOpening: Uint8Array = Uint8Array.of(0x16);

/** The identity of a connected peer, or the reason why it has none. */
export type ConnectedPeer =
  | { readonly identity: Identity; readonly refusal?: undefined }
  /** The reason is worded for the refused client. */
  | { readonly identity?: undefined; readonly refusal: string };

/** Options for accepting TLS connections. */
export interface SecureConnectionsOptions {
  readonly certificates: Certificates;
  readonly logger: Logger;
  /** Whether HTTP/2 is served. It is then chosen for every client that offers it. */
  readonly offersHttp2: boolean;
  /** Whether a connection has come through another node. */
  readonly isRelayed?: ((socket: Socket) => boolean) | undefined;
  /** Receives each connection after the handshake, whether or not the peer was identified. */
  readonly serve: (socket: TLSSocket, peer: ConnectedPeer) => void;
}

/**
 * The server's end of encrypted connections. Clients without a certificate, or with one that is not good, are let in far enough to be told
 * why nothing is done for them.
 */
export class SecureConnections {
  readonly #server: Server;
  readonly #options: SecureConnectionsOptions;
  readonly #unfollow: () => void;
  readonly #trust: TrustWatch;
  readonly #addresses = new PeerAddresses();
  #isClosed = false;

  constructor(options: SecureConnectionsOptions) {
    this.#options = options;
    const { certificates, logger, offersHttp2, serve } = options;
    const { limits, peer } = certificates.place;
    const audit = new Audit(logger);
    this.#trust = new TrustWatch(certificates.current.authorities, ({ remoteAddress: from }, certificate, reason) => {
      const identity = peer === undefined ? identityOf(certificate) : ({ type: 'node' } as const);
      audit.note('end of a connection', describeIdentity(identity), { from, reason });
    });
    this.#server = createServer({
      ...secureContextOptions(certificates.current, limits),
      // A proxy offers both protocols, also for gRPC. Other requests are served over HTTP/2 as well.
      ALPNProtocols: offersHttp2 ? ['h2', 'http/1.1'] : ['http/1.1'],
      requestCert: true,
      rejectUnauthorized: false,
    });
    this.#server.on('secureConnection', (socket) => {
      if (socket.authorized) this.#trust.add(socket);
      if (peer === undefined) serve(socket, peerOf(socket));
      else void this.#serveMember(socket, peer);
    });
    this.#server.on('tlsClientError', (error, socket) => {
      const { code = error.message } = error as NodeJS.ErrnoException;
      // A probe that goes away is no news; a client that does not know this cluster's authority is.
      const isNews = code.startsWith('ERR_SSL');
      logger[isNews ? 'warn' : 'debug']('a connection could not be encrypted', { from: socket.remoteAddress, code });
      socket.destroy();
    });
    this.#unfollow = certificates.follow((current) => {
      this.#server.setSecureContext(secureContextOptions(current, limits));
      this.#trust.trust(current.authorities);
    });
  }

  /** Takes over a connection, from its first byte on. */
  accept(socket: Socket): void {
    this.#server.emit('connection', socket);
  }

  /** Takes no more connections; those that were handed on go on. */
  close(): void {
    this.#isClosed = true;
    this.#unfollow();
  }

  async #serveMember(socket: TLSSocket, rules: PeerCertificates): Promise<void> {
    socket.on('error', () => {});
    const reason = await this.#memberRefusalOf(socket, rules).catch((error: Error) => error.message);
    if (this.#isClosed || socket.destroyed) socket.destroy();
    else if (reason === undefined) this.#options.serve(socket, { identity: { type: 'node' } });
    else this.#options.serve(socket, { refusal: `this port asks for the peer certificate of a member: ${reason}` });
  }

  async #memberRefusalOf(socket: TLSSocket, rules: PeerCertificates): Promise<string | undefined> {
    const { certificates, isRelayed } = this.#options;
    const { localAddress, remoteAddress = '' } = socket;
    const { raw } = socket.getPeerCertificate();
    if (raw === undefined) return 'you show none';
    if (!socket.authorized) return `the peers' authority does not vouch for yours (${socket.authorizationError})`;
    const certificate = new X509Certificate(raw);
    const isLocal = remoteAddress === localAddress || isLoopback(remoteAddress);
    if (isLocal && isOwnCertificate(certificate, certificates)) return undefined;
    const refusal = peerRefusalOf(certificate, rules);
    if (refusal !== undefined) return `yours is refused, because ${refusal}`;
    if (rules.allowsAnyAddress || (await this.#addresses.fit(certificate, remoteAddress, isRelayed?.(socket) === true)))
      return undefined;
    return `yours does not name the address ${remoteAddress}, from which you connect`;
  }
}

/** Whose certificate the client has shown. */
function peerOf(socket: TLSSocket): ConnectedPeer {
  const { raw } = socket.getPeerCertificate();
  if (raw === undefined) {
    const refusal = 'this cluster asks for a certificate, and you show none: give --certs with the directory of one';
    return { refusal: `${refusal}, which \`flotilla cert\` makes` };
  }
  const certificate = new X509Certificate(raw);
  if (!socket.authorized) return { refusal: refusalOf(String(socket.authorizationError), certificate) };
  const identity = identityOf(certificate);
  return identity === undefined
    ? { refusal: 'your certificate does not say who you are in the cluster: make one with `flotilla cert client`' }
    : { identity };
}

function refusalOf(reason: string, { validFrom, validTo }: X509Certificate): string {
  switch (reason) {
    case 'CERT_HAS_EXPIRED':
      return `your certificate expired on ${validTo}: make another with \`flotilla cert\`, and copy it over the old one`;
    case 'CERT_NOT_YET_VALID':
      return `your certificate is valid from ${validFrom} on: one of the two clocks is wrong`;
    default:
      return (
        `your certificate is not signed by this cluster's authority (${reason}): make one with its \`flotilla cert\`, ` +
        'or, if the authority was renewed, copy the new ca.crt to every node'
      );
  }
}
