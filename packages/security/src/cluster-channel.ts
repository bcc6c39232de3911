import { isIP } from 'node:net';
import type { Certificates } from '@flotilla/runtime';
import { hostOf } from '@flotilla/runtime';
import {
  type ChannelCredentials,
  Client,
  type ClientOptions,
  credentials,
  experimental,
  InterceptingCall,
  type Interceptor,
} from '@grpc/grpc-js';
import type { Connecting } from './cluster-socket.ts';
import { tokenHeader } from './login-token.ts';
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

/** A gRPC client for one `host:port` of the cluster: encrypted, if this process has certificates, and then with its latest ones. */
export function openClient(address: string, { certificates }: Connecting, own: ClientOptions = {}): Client {
  const options = { ...clusterChannelOptions, ...own };
  if (certificates === undefined) return new Client(address, credentials.createInsecure(), options);
  const host = hostOf(address);
  const { login } = certificates.place;
  return new Client(address, secureCredentials(host, certificates), {
    ...options,
    ...(login === undefined ? {} : { interceptors: [withToken(login)] }),
    ...(isIP(host) === 0 ? {} : { 'grpc.ssl_target_name_override': unnamedServer }),
  });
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
