import { X509Certificate } from 'node:crypto';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import type { Certificates } from '@flotilla/runtime';
import { isOwnCertificate, peerRefusalOf } from './peer-certificates.ts';

/** An error with advice if the server's certificate is not valid for `host`, or is not that of an allowed member; otherwise `undefined`. */
export function wrongNameError(host: string, certificate: PeerCertificate, own: Certificates): Error | undefined {
  const { peer } = own.place;
  if (checkServerIdentity(host, certificate) !== undefined) {
    const names = (certificate.subjectaltname ?? '')
      .split(', ')
      .filter((name) => !name.startsWith('URI:'))
      .map((name) => name.replace(/^(DNS|IP Address):/, ''));
    const cure = peer === undefined ? `with \`flotilla cert node --host ${host},…\`` : `for ${host}`;
    return new Error(
      `the certificate at ${host} is for ${names.join(', ') || 'no host'}: connect by one of these, or make one ${cure}`,
    );
  }
  if (peer === undefined) return undefined;
  const shown = new X509Certificate(certificate.raw);
  const refusal = isOwnCertificate(shown, own) ? undefined : peerRefusalOf(shown, peer);
  return refusal === undefined ? undefined : new Error(`the certificate at ${host} is refused: ${refusal}`);
}
