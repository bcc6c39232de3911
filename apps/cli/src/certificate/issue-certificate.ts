import 'reflect-metadata';
import type { webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import { type Identity, identityUri } from '@flotilla/security';
import {
  AuthorityKeyIdentifierExtension,
  BasicConstraintsExtension,
  ExtendedKeyUsage,
  ExtendedKeyUsageExtension,
  KeyUsageFlags,
  KeyUsagesExtension,
  PemConverter,
  SubjectAlternativeNameExtension,
  SubjectKeyIdentifierExtension,
  X509Certificate,
  X509CertificateGenerator,
} from '@peculiar/x509';

/** A certificate and its private key, in PEM form. */
export interface CertificateWithKey {
  readonly certificate: string;
  readonly key: string;
}

/** The contents of a certificate to be issued. */
export interface CertificateWish {
  readonly identity: Identity;
  /** Names and addresses by which a server is reached; none for a client. */
  readonly hosts: readonly string[];
  readonly notBefore: Date;
  readonly notAfter: Date;
}

const algorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };

/** Makes the authority of a cluster, which signs all its certificates. */
export async function createAuthority(notBefore: Date, notAfter: Date): Promise<CertificateWithKey> {
  const keys = await crypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
  const certificate = await X509CertificateGenerator.createSelfSigned({
    ...{ name: 'CN=Flotilla cluster authority', notBefore, notAfter, keys, signingAlgorithm: algorithm },
    extensions: [
      // It signs certificates, and none that could sign others.
      new BasicConstraintsExtension(true, 0, true),
      new KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { certificate: certificate.toString('pem'), key: await keyText(keys.privateKey) };
}

/** Issues a certificate signed by the CA. The common name is only for display; the identity is in the alternative names. */
export async function issueCertificate(
  authority: CertificateWithKey,
  wish: CertificateWish,
): Promise<CertificateWithKey> {
  const { hosts, identity, notAfter, notBefore } = wish;
  const issuer = new X509Certificate(authority.certificate);
  const [pkcs8] = PemConverter.decode(authority.key);
  if (pkcs8 === undefined) throw new TypeError('the key of the authority is no PEM text');
  const signingKey = await crypto.subtle.importKey('pkcs8', pkcs8, algorithm, false, ['sign']);
  const keys = await crypto.subtle.generateKey(algorithm, true, ['sign', 'verify']);
  const isNode = identity.type === 'node';
  const usages = [...(isNode ? [ExtendedKeyUsage.serverAuth] : []), ExtendedKeyUsage.clientAuth];
  const certificate = await X509CertificateGenerator.create({
    ...{ subject: `CN=${isNode ? 'node' : identity.name}`, issuer: issuer.subject, notBefore, notAfter },
    ...{ publicKey: keys.publicKey, signingKey, signingAlgorithm: algorithm },
    extensions: [
      new BasicConstraintsExtension(false, undefined, true),
      new KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
      new ExtendedKeyUsageExtension(usages),
      new SubjectAlternativeNameExtension([
        { type: 'url', value: identityUri(identity) },
        ...hosts.map((value) => ({ type: isIP(value) === 0 ? ('dns' as const) : ('ip' as const), value })),
      ]),
      await AuthorityKeyIdentifierExtension.create(issuer.publicKey),
      await SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return { certificate: certificate.toString('pem'), key: await keyText(keys.privateKey) };
}

async function keyText(key: webcrypto.CryptoKey): Promise<string> {
  return `${PemConverter.encode(await crypto.subtle.exportKey('pkcs8', key), 'PRIVATE KEY')}\n`;
}
