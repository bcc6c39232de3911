import { isIP } from 'node:net';
import { type Certificates, directWay, hostOf, type Way } from '@flotilla/runtime';
import {
  type ChannelCredentials,
  Client,
  type ClientOptions,
  credentials,
  experimental,
  InterceptingCall,
  type Interceptor,
  status,
} from '@grpc/grpc-js';
import { type Connecting, encrypt } from './cluster-socket.ts';
import { tokenHeader } from './login-token.ts';
import { askToRelay } from './relay-request.ts';
import { unnamedServer, wrongNameError } from './server-name.ts';

/** The gRPC channel options shared by clients, stores and schedulers. */
export const clusterChannelOptions: ClientOptions = Object.freeze({
  // `http_proxy` is the way to the internet; a cluster is reached directly.
  'grpc.enable_http_proxy': 0,
  // An address behind a name is looked up again this soon after a connection was lost, and not after gRPC's 30 s.
  'grpc.dns_min_time_between_resolutions_ms': 500,
  'grpc.service_config_disable_resolution': 1,
  // A connection that hangs is nobody else's.
  'grpc.use_local_subchannel_pool': 1,
});

/**
 * A gRPC client for one `host:port` of the cluster: encrypted, if this process has certificates, and then with its latest ones. It keeps the way
 * that the link has now, so its owner replaces it when that changes.
 */
export function openClient(address: string, connecting: Connecting, own: ClientOptions = {}): Client {
  const { certificates, links } = connecting;
  const way = links?.wayTo(address) ?? directWay;
  const host = hostOf(address);
  const login = certificates?.place.login;
  const plain = certificates === undefined ? credentials.createInsecure() : secureCredentials(host, certificates);
  return new Client(way.type === 'relayed' ? way.via : address, overWay(plain, address, way, connecting), {
    ...clusterChannelOptions,
    ...own,
    interceptors: [
      ...(login === undefined ? [] : [withToken(login)]),
      ...(way.type === 'none' ? [failing(address)] : []),
    ],
    'grpc.default_authority': address,
    ...(certificates && { 'grpc.ssl_target_name_override': isIP(host) === 0 ? host : unnamedServer }),
  });
}

/**
 * Has each connection of a channel relayed if the way says so, and tracked by its link. grpc-js shows its sockets only to the connector
 * of the credentials (`Http2SubchannelConnector.connect` in its `transport.ts`).
 */
function overWay(plain: ChannelCredentials, address: string, way: Way, connecting: Connecting): ChannelCredentials {
  const { certificates, links } = connecting;
  if (links === undefined) return plain;
  const createConnector = plain._createSecureConnector.bind(plain);
  plain._createSecureConnector = (...args) => {
    const connector = createConnector(...args);
    const connect = connector.connect.bind(connector);
    const waitForReady = connector.waitForReady.bind(connector);
    // grpc-js cannot end a connection that is being made. To a silent address that takes minutes, in which the process cannot exit.
    connector.waitForReady = async () => {
      if (way.type === 'direct') await links.examine(address);
      if (way.type === 'none' || links.wayTo(address) !== way) throw new Error(`${address} does not answer`);
      await waitForReady();
    };
    connector.connect = async (socket) => {
      links.track(
        address,
        way,
        socket.on('error', () => {}),
      );
      const leading = way.type === 'relayed' ? await encrypt(socket, way.via, certificates) : socket;
      if (way.type === 'relayed') await askToRelay(leading, address);
      const result = await connect(leading);
      if (result.socket !== socket)
        links.track(
          address,
          way,
          result.socket.on('error', () => {}),
        );
      return result;
    };
    return connector;
  };
  return plain;
}

/** Ends each call before it is sent, in the words by which grpc-js tells that. */
function failing(address: string): Interceptor {
  return (options, nextCall) => {
    const call = nextCall(options);
    return new InterceptingCall(call, {
      start(metadata, listener, next) {
        next(metadata, listener);
        call.cancelWithStatus(status.UNAVAILABLE, `No connection established. Last error: ${address} does not answer`);
      },
    });
  };
}

/** Sends a login's token with each call. */
function withToken(token: string): Interceptor {
  return (options, nextCall) =>
    new InterceptingCall(nextCall(options), {
      start(metadata, listener, next) {
        metadata.set(tokenHeader, token);
        next(metadata, listener);
      },
    });
}

/** gRPC asks for certificates and authorities apart; both come from one set, so that they always fit. */
function secureCredentials(host: string, certificates: Certificates): ChannelCredentials {
  const provider = new LatestCertificates(certificates);
  return experimental.createCertificateProviderChannelCredentials(provider, provider, {
    checkServerIdentity: (_name, certificate) => wrongNameError(host, certificate),
  });
}

type Provider = experimental.CertificateProvider;
type AuthorityListener = Parameters<Provider['addCaCertificateListener']>[0];
type IdentityListener = Parameters<Provider['addIdentityCertificateListener']>[0];

/** Hands each set of certificates on to gRPC, whole. */
class LatestCertificates implements Provider {
  readonly #certificates: Certificates;
  readonly #following = new Map<unknown, () => void>();

  constructor(certificates: Certificates) {
    this.#certificates = certificates;
  }

  addCaCertificateListener(listener: AuthorityListener): void {
    this.#follow(listener, ({ authorities }) => listener({ caCertificate: authorities }));
  }

  removeCaCertificateListener(listener: AuthorityListener): void {
    this.#leave(listener);
  }

  addIdentityCertificateListener(listener: IdentityListener): void {
    this.#follow(listener, ({ certificate, key }) => listener({ certificate, privateKey: key }));
  }

  removeIdentityCertificateListener(listener: IdentityListener): void {
    this.#leave(listener);
  }

  #follow(listener: unknown, tell: Parameters<Certificates['follow']>[0]): void {
    this.#following.set(listener, this.#certificates.follow(tell));
    tell(this.#certificates.current);
  }

  #leave(listener: unknown): void {
    this.#following.get(listener)?.();
    this.#following.delete(listener);
  }
}
