// A browser lets any page send requests to any address, loopback included. Two headers show such a request. `Origin` names the page's
// site. `Host` shows DNS rebinding: whoever owns a name can point it at this machine, and its pages then count as the server's own.
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { isLoopback } from '@flotilla/runtime';

/** The names and the sites that a server trusts beyond its own. `*` stands for all. */
export interface TrustedSites {
  /** Names, without a port, under which the server may be asked. */
  readonly hosts?: readonly string[] | undefined;
  /** Sites whose pages may call the server, such as `https://admin.example.com`. */
  readonly origins?: readonly string[] | undefined;
}

/** The parts of an HTTP request that show where it comes from. */
export interface SiteRequest {
  readonly headers: { readonly host?: string | undefined; readonly origin?: string | undefined };
  readonly socket: { readonly localAddress?: string | undefined };
}

/** Why a request that a page of another site may have sent is refused; `undefined` for any other request. */
export function siteRefusalOf(
  { headers, socket }: SiteRequest,
  { hosts = [], origins = [] }: TrustedSites,
): string | undefined {
  const { host, origin } = headers;
  const isKnownHost = host === undefined || isOwnHost(host, [hostname(), ...hosts]);
  // On other addresses, programs come under all the names that a network has for a machine.
  if (!isKnownHost && isLoopback(socket.localAddress ?? '')) {
    return 'the name in the Host header is not one of this machine; start the server with --allow-hosts NAME to accept it';
  }
  if (origin === undefined || origins.some((trusted) => trusted === '*' || trusted.toLowerCase() === origin))
    return undefined;
  if (isKnownHost && (origin === `http://${host}` || origin === `https://${host}`)) return undefined;
  return 'pages of other sites must not call this server; start it with --allow-origins ORIGIN to accept a site';
}

/** Whether a `Host` header holds an IP address, `localhost`, or one of the names. */
export function isOwnHost(host: string, names: readonly string[]): boolean {
  const name = host
    .replace(/:\d+$/, '')
    .replace(/^\[(.*)\]$/, '$1')
    .toLowerCase();
  if (isIP(name) !== 0 || name === 'localhost' || name.endsWith('.localhost')) return true;
  return names.some((own) => own === '*' || own.toLowerCase() === name);
}
