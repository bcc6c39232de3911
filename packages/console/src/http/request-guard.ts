import { isOwnHost } from '@flotilla/security';

/** The headers that show where a request comes from. */
export interface RequestOrigin {
  readonly method: string;
  readonly host: string | undefined;
  readonly origin: string | undefined;
  /** The browser's `sec-fetch-site` header. */
  readonly site: string | undefined;
  /** The header {@link guardHeader}. */
  readonly mark: string | undefined;
}

/**
 * Every request that changes something has this header. A page of another site cannot set it without a CORS preflight, which is never
 * granted.
 */
export const guardHeader = 'x-flotilla-console';

const otherSite = 'another site must not change the cluster';

/**
 * Why a request is refused, or `undefined` when it is taken. Pages of other sites must neither read a cluster nor change it:
 *
 * - A name in `Host` that is not this machine's could have been pointed here by whoever owns it, and its pages would count as ours.
 *   Addresses cannot be.
 * - A request that changes something has to come from a page of this very address, or from a program. A reverse proxy may replace
 *   `Host`, so that the page's address has to be one of `proxyOrigins`.
 */
export function refusalOf(
  request: RequestOrigin,
  ownNames: readonly string[],
  proxyOrigins: readonly string[] = [],
): string | undefined {
  const { method, host, origin, site, mark } = request;
  if (host === undefined || !isOwnHost(host, ownNames)) {
    return `the console is asked by its address, localhost or the name of its machine, not as ${host ?? 'nothing'}; --allow-hosts NAME adds a name`;
  }
  if (method === 'GET' || method === 'HEAD') return undefined;
  if (mark === undefined) return `a request that changes something needs the header ${guardHeader}: 1`;
  const isOwnPage = origin === undefined || origin === `http://${host}` || origin === `https://${host}`;
  if (!(site === undefined || site === 'same-origin' || site === 'none')) return otherSite;
  if (isOwnPage || proxyOrigins.some((trusted) => trusted.toLowerCase() === origin)) return undefined;
  return `${otherSite}; behind a reverse proxy, --allow-origins ORIGIN names the address of the console's pages`;
}
