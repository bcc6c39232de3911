import { constants } from 'node:crypto';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import type { CertificateSet, Certificates, TlsLimits } from '@flotilla/runtime';

/** How either end of a connection uses a set of certificates. Empty `authorities` stand for none. */
export function secureContextOptions(
  { authorities, certificate, key }: CertificateSet,
  { ciphers, maxVersion = 'TLSv1.3', minVersion = 'TLSv1.2' }: TlsLimits = {},
): SecureContextOptions {
  return {
    cert: certificate,
    key,
    ...(authorities.length > 0 && { ca: authorities }),
    minVersion,
    maxVersion,
    ...(ciphers !== undefined && { ciphers }),
    // A session that is resumed would carry an identity on for longer than its certificate says.
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
}

const contexts = new WeakMap<CertificateSet, SecureContext>();

/** The context of the latest set; made once for each set. */
export function secureContextOf({ current, place }: Certificates): SecureContext {
  return contexts.getOrInsertComputed(current, () => createSecureContext(secureContextOptions(current, place.limits)));
}
