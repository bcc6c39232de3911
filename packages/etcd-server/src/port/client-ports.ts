import type { Socket } from 'node:net';
import { formatListenAddress, parseListenAddress } from '@flotilla/rpc';
import { http2Preface, openListeningPort, refuseHttp2 } from '@flotilla/rpc/server';
import type { Runtime } from '@flotilla/runtime';
import { CertificateError, refuseHttp1, tlsOpening } from '@flotilla/security';
import type { ConnectedClient } from '../front/connected-client.ts';
import { type ClientCertificates, ClientTls } from './client-tls.ts';

/** The addresses to listen on, each as `http://host:port` or `https://host:port`. Port 0 lets the system choose. */
export interface ClientPortsOptions {
  /** For all of etcd's protocol. */
  readonly clientUrls: readonly string[];
  /** For `/metrics`, `/version` and the probes alone. */
  readonly metricsUrls?: readonly string[] | undefined;
  /** Needed for `https`. */
  readonly certificates?: ClientCertificates | undefined;
  readonly runtime: Runtime;
}

type Serve = (socket: Socket, client: ConnectedClient) => void;

/** Who takes over the connections of the ports. */
export interface ClientFronts {
  readonly grpc: Serve;
  readonly http: Serve;
  readonly metrics: Serve;
}

/**
 * Ports for etcd's clients alone, as an etcd has them. Flotilla's own protocols are not served there, so nobody who connects can act as a
 * node. Connections are closed until a server has been given the ports.
 */
export class ClientPorts {
  /** Where the ports listen, with the real port numbers. */
  readonly clientUrls: string[] = [];
  readonly metricsUrls: string[] = [];
  readonly #runtime: Runtime;
  readonly #tls: ClientTls | undefined;
  readonly #ports: { close(): void }[] = [];
  #fronts: ClientFronts | undefined;

  private constructor(runtime: Runtime, tls: ClientTls | undefined) {
    // The cluster's certificates are not those of these ports.
    const { certificates: _certificates, ...plain } = runtime;
    this.#runtime = plain;
    this.#tls = tls;
  }

  /** @throws {CertificateError}, or a {ServerError} when an address cannot be listened on. */
  static async open({ certificates, clientUrls, metricsUrls = [], runtime }: ClientPortsOptions): Promise<ClientPorts> {
    const ports = new ClientPorts(runtime, certificates && (await ClientTls.open(certificates, runtime)));
    try {
      for (const url of clientUrls) ports.clientUrls.push(await ports.#listen(url, 'grpc', 'http'));
      for (const url of metricsUrls) ports.metricsUrls.push(await ports.#listen(url, undefined, 'metrics'));
    } catch (error) {
      ports.close();
      throw error;
    }
    return ports;
  }

  /** Hands connections to a server from now on, or to none. */
  serve(fronts: ClientFronts | undefined): void {
    this.#fronts = fronts;
  }

  /** Takes no more connections. Those that were handed on are the server's to end. */
  close(): void {
    this.#fronts = undefined;
    for (const port of this.#ports.splice(0)) port.close();
  }

  async #listen(url: string, http2Front: 'grpc' | undefined, http1Front: 'http' | 'metrics'): Promise<string> {
    const [scheme, address = ''] = url.split('://');
    const handTo = (front: keyof ClientFronts | undefined, socket: Socket, client: ConnectedClient): void => {
      if (front === undefined || this.#fronts === undefined) socket.destroy();
      else this.#fronts[front](socket, client);
    };
    const servedTo = (user: ConnectedClient) => {
      const serveHttp2: Serve = (socket, client) => handTo(http2Front, socket, { ...client, ...user });
      const serveHttp1: Serve = (socket, client) => handTo(http1Front, socket, { ...client, ...user });
      return scheme === 'https'
        ? this.#secure(url, http2Front !== undefined, serveHttp2, serveHttp1)
        : inClear(serveHttp2, serveHttp1);
    };
    // A client's user does not matter where a certificate lets the client in, or where there are no data.
    const isForAllUsers = http1Front === 'metrics' || (scheme === 'https' && this.#tls?.verifiesClients === true);
    const port = await openListeningPort({
      address: parseListenAddress(address),
      runtime: isForAllUsers ? { ...this.#runtime, insecure: true } : this.#runtime,
      ...servedTo({}),
      servedToOtherUsers: (userRefusal) => servedTo({ userRefusal }),
      servesUnchecked: () =>
        scheme === 'https' ? undefined : (socket, checkUser) => handTo(http1Front, socket, { checkUser }),
    });
    this.#ports.push(port);
    return `${scheme}://${formatListenAddress(port.address)}`;
  }

  #secure(url: string, offersHttp2: boolean, serveHttp2: Serve, serveHttp1: Serve) {
    if (this.#tls === undefined) throw new CertificateError(`${url} needs a certificate and its key`);
    const serve = this.#tls.acceptor(offersHttp2, (socket, client) => {
      (socket.alpnProtocol === 'h2' ? serveHttp2 : serveHttp1)(socket, client);
    });
    const reason = 'this address uses TLS: connect with https://';
    const { protocols, serveOther } = inClear(
      (socket) => refuseHttp2(socket, reason, this.#runtime.timers),
      (socket) => refuseHttp1(socket, reason),
    );
    return { protocols: [{ name: 'TLS', opening: tlsOpening, serve }, ...protocols], serveOther };
  }
}

function inClear(serveHttp2: Serve, serveHttp1: Serve) {
  return {
    protocols: [{ name: 'HTTP/2', opening: http2Preface, serve: (socket: Socket) => serveHttp2(socket, {}) }],
    serveOther: (socket: Socket) => serveHttp1(socket, {}),
  };
}
