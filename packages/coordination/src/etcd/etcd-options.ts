import { isIP } from 'node:net';
import { type ConnectionOptions, checkServerIdentity, createSecureContext } from 'node:tls';
import { type Runtime, wholeNumberViolations } from '@flotilla/runtime';
import { BackendError } from '../backend/backend-error.ts';

/** Certificates as PEM text. */
export interface EtcdTls {
  /** The certificate authorities to trust; the system's unless given. */
  readonly ca?: string | undefined;
  /** The client's own certificate with its key, for servers that ask for one. */
  readonly cert?: string | undefined;
  readonly key?: string | undefined;
  /** The name to find in the server's certificate, if it is not the endpoint's. */
  readonly serverName?: string | undefined;
}

/** The address and credentials of an etcd cluster, as plain data. */
export interface EtcdLocation {
  /** `host:port`, with `http://` or `https://` before it if you like; any of the cluster's members. */
  readonly endpoints: readonly string[];
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  /** Turns TLS on; `{}` will do for a server whose certificate the system trusts. Endpoints with `https://` turn it on too. */
  readonly tls?: EtcdTls | undefined;
  /** How long one endpoint may take to accept a connection before the next is tried, in milliseconds; 3,000 unless given. */
  readonly dialTimeoutMs?: number | undefined;
  /** The whole time of a call that sets none of its own, in milliseconds; 5,000 unless given. */
  readonly requestTimeoutMs?: number | undefined;
}

/** The options of `openEtcdBackend`. */
export interface EtcdBackendOptions extends EtcdLocation {
  readonly runtime: Runtime;
}

/** The location, checked, with every default filled in. */
export interface EtcdSettings {
  /** `host:port` each. */
  readonly addresses: readonly string[];
  readonly user: { readonly name: string; readonly password: string } | undefined;
  /** Set if connections are encrypted. */
  readonly tls: ConnectionOptions | undefined;
  readonly dialTimeoutMs: number;
  readonly requestTimeoutMs: number;
}

/**
 * Checks the location and fills in the defaults.
 *
 * @throws {BackendError} `invalidArgument`, naming the field; never with a password in the message.
 */
export function etcdSettings(location: EtcdLocation): EtcdSettings {
  const { dialTimeoutMs = 3000, requestTimeoutMs = 5000, tls, username, password } = location;
  if (location.endpoints.length === 0) throw invalid('endpoints: must name at least one');
  const endpoints = location.endpoints.map(parseEndpoint);
  const secure = endpoints.filter((endpoint) => endpoint.secure).length;
  if (secure > 0 && secure < endpoints.length) throw invalid('endpoints: all or none must begin with https://');
  const [violation] = wholeNumberViolations({ dialTimeoutMs, requestTimeoutMs });
  if (violation !== undefined) throw invalid(violation);
  if ((username === undefined) !== (password === undefined)) throw invalid('username and password: give both or none');
  return {
    addresses: endpoints.map((endpoint) => endpoint.address),
    user: username === undefined || password === undefined ? undefined : { name: username, password },
    tls: tls === undefined && secure === 0 ? undefined : tlsOptionsOf(tls ?? {}),
    dialTimeoutMs,
    requestTimeoutMs,
  };
}

function parseEndpoint(endpoint: string): { readonly address: string; readonly secure: boolean } {
  const match = /^(https?:\/\/)?((?:\[[0-9a-fA-F:.]+\]|[^\s:/@[\]]+):\d{1,5})\/?$/.exec(endpoint);
  // The endpoint is not repeated: it may hold a password.
  if (match === null) throw invalid('endpoints: each must be host:port, or http:// or https:// with host:port');
  return { address: match[2] as string, secure: match[1] === 'https://' };
}

function tlsOptionsOf({ ca, cert, key, serverName }: EtcdTls): ConnectionOptions {
  if ((cert === undefined) !== (key === undefined)) throw invalid('tls: give cert and key, or neither');
  for (const [field, text] of Object.entries({ ca, cert, key })) {
    if (typeof text === 'string' && !text.includes('-----BEGIN '))
      throw invalid(`tls.${field}: expected PEM text; for a file, write readFileSync(path, 'utf8')`);
  }
  const name: ConnectionOptions =
    serverName === undefined
      ? {}
      : {
          // TLS sends only names of hosts to the server, and no addresses.
          ...(isIP(serverName) === 0 ? { servername: serverName } : {}),
          checkServerIdentity: (_host, certificate) => checkServerIdentity(serverName, certificate),
        };
  try {
    return { secureContext: createSecureContext({ ca, cert, key }), ...name };
  } catch (error) {
    throw new BackendError('invalidArgument', `tls: the certificates cannot be used: ${(error as Error).message}`, {
      cause: error,
    });
  }
}

function invalid(message: string): BackendError {
  return new BackendError('invalidArgument', message);
}
