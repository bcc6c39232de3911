// Who is a node in a cluster that runs on the peer certificates of an etcd. Such certificates tell no identity, and kubeadm's one authority
// signs those of members and of clients alike. The rules are etcd's (see its guide "Transport security model"), and one more:
// unless the allowed names say so, a certificate with which no member could serve is not a node's. That keeps the API server's certificate out.
import { X509Certificate } from 'node:crypto';
import { lookup, lookupService } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { CertificateSet, Certificates, PeerCertificates } from '@flotilla/runtime';
import { CertificateError } from './certificate-error.ts';
import { checkPemFiles, issuerOf, parseCertificates, readPemFiles } from './pem-files.ts';

/** The extended key usages `serverAuth` and `clientAuth`. */
const [serving, calling] = ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2'];

/** Reads a member's files, and checks that the other members can accept them. @throws {CertificateError} */
export async function readPeerCertificates(
  files: PeerCertificates,
  nowMs: number,
): Promise<CertificateSet & { readonly validUntilMs: number }> {
  const { certFile, trustedCaFile } = files;
  const read = await readPemFiles(files);
  const validUntilMs = checkPemFiles(files, read, nowMs);
  const chain = parseCertificates(read.certificate, certFile);
  const authorities = parseCertificates(read.authorities, trustedCaFile);
  if (chain.every((link) => issuerOf(link, authorities) === undefined)) {
    throw new CertificateError(`${certFile} is not signed by an authority in ${trustedCaFile}`);
  }
  // Go trusts an intermediate authority by itself, but Node's servers follow every chain to its root.
  if (authorities.every((authority) => !authority.checkIssued(authority))) {
    throw new CertificateError(
      `${trustedCaFile} has no root authority: append the one that has signed its certificates`,
    );
  }
  const own = new X509Certificate(read.certificate);
  if (!isUsableFor(own, serving) || !isUsableFor(own, calling)) {
    throw new CertificateError(
      `${certFile} is no peer certificate: that must allow both server and client authentication`,
    );
  }
  return { ...read, validUntilMs };
}

/** Why the holder of a certificate that the authority has signed is not a node; `undefined` if the holder is one. */
export function peerRefusalOf(certificate: X509Certificate, rules: PeerCertificates): string | undefined {
  const { allowedCommonNames, allowedHosts } = rules;
  if (allowedCommonNames.length > 0) {
    const name = commonNameOf(certificate);
    return allowedCommonNames.includes(name) ? undefined : `its common name ${JSON.stringify(name)} is not allowed`;
  }
  if (allowedHosts.length > 0) {
    return allowedHosts.some((host) => isValidFor(certificate, host))
      ? undefined
      : 'it is for none of the allowed hosts';
  }
  return isUsableFor(certificate, serving) && namesHost(certificate) ? undefined : "it is a client's, not a member's";
}

/** Whether a certificate is this process's own. The allowed names may list only the other members, but a node also calls itself. */
export function isOwnCertificate(certificate: X509Certificate, { current }: Certificates): boolean {
  return certificate.raw.equals(new X509Certificate(current.certificate).raw);
}

/** Checks the addresses from which nodes connect to one port against their certificates. */
export class PeerAddresses {
  /** For each address the fingerprint of the last certificate that has fitted it. */
  readonly #admitted = new Map<string, string>();

  /**
   * Whether a certificate names the address from which it is shown, or names no host at all. A relayed connection comes from its relay, which
   * has checked the caller; so it must come from an address from which a node has connected.
   */
  async fit(certificate: X509Certificate, remoteAddress: string, isRelayed: boolean): Promise<boolean> {
    const address = remoteAddress.replace(/^::ffff:(?=.*\.)|%.*/g, '');
    const known = this.#admitted.get(address);
    if (known === certificate.fingerprint256 || (isRelayed && known !== undefined)) return true;
    const fits =
      !namesHost(certificate) || isValidFor(certificate, address) || (await resolvesTo(certificate, address));
    if (fits) this.#admitted.set(address, certificate.fingerprint256);
    return fits;
  }
}

/** Whether a name of the certificate has the address, or the address has a name that the certificate covers, perhaps by a wildcard. */
async function resolvesTo(certificate: X509Certificate, address: string): Promise<boolean> {
  const names = alternativeNames(certificate).flatMap((name) => /^DNS:(.+)/.exec(name)?.[1] ?? []);
  for (const name of names) {
    const found = await lookup(name.replace(/^\*\./, ''), { all: true }).catch(() => []);
    if (found.some((each) => each.address === address)) return true;
  }
  const reverse = names.length === 0 ? undefined : await lookupService(address, 0).catch(() => undefined);
  return names.some((name) =>
    name.startsWith('*.') ? reverse?.hostname.endsWith(name.slice(1)) : reverse?.hostname === name,
  );
}

function isValidFor(certificate: X509Certificate, host: string): boolean {
  return (
    (isIP(host) === 0 ? certificate.checkHost(host, { subject: 'never' }) : certificate.checkIP(host)) !== undefined
  );
}

/** A certificate without extended key usages may be used for anything. */
function isUsableFor({ keyUsage }: X509Certificate, usage: string): boolean {
  return (keyUsage as string[] | undefined)?.includes(usage) ?? true;
}

function namesHost(certificate: X509Certificate): boolean {
  return alternativeNames(certificate).some((name) => /^(DNS|IP Address):/.test(name));
}

/** Names that hold a comma stand between quotes, with the comma escaped. */
function alternativeNames({ subjectAltName = '' }: X509Certificate): string[] {
  return subjectAltName.split(', ');
}

/** Of several common names the last one counts, as in Go. */
export function commonNameOf(certificate: X509Certificate): string {
  return [certificate.toLegacyObject().subject?.CN ?? ''].flat().at(-1) ?? '';
}
