import type { PeerCertificate } from 'node:tls';
import { checkServerIdentity } from 'node:tls';

/** The server name (SNI) sent to a server that is addressed by IP, since SNI allows only host names. */
export const unnamedServer = 'flotilla.invalid';

/** An error with advice if the server's certificate is not valid for `host`; otherwise `undefined`. */
export function wrongNameError(host: string, certificate: PeerCertificate): Error | undefined {
  if (checkServerIdentity(host, certificate) === undefined) return undefined;
  const names = (certificate.subjectaltname ?? '')
    .split(', ')
    .filter((name) => !name.startsWith('URI:'))
    .map((name) => name.replace(/^(DNS|IP Address):/, ''));
  return new Error(
    `the certificate at ${host} is for ${names.join(', ') || 'no host'}: ` +
      `connect by one of these, or make one with \`flotilla cert node --host ${host},…\``,
  );
}
