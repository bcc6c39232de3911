import { boundedClient, type ClientInfo } from '@flotilla/runtime';

/** What a store knows of a connection without being told. */
export interface KnownPeer {
  /** The other end, as `host:port`. */
  readonly address: string | undefined;
  /** The user whom a certificate or a login proves. */
  readonly user: string | undefined;
}

/** Who is at the other end of a connection. A proven user counts for more than the client's word. */
export function connectedClient({ address = '', user }: KnownPeer, told?: ClientInfo): ClientInfo {
  const host = address.replace(/^::ffff:(?=\d+\.)|:\d+$/g, '');
  return boundedClient({ ...told, host: told?.host || host, user: user ?? told?.user });
}
