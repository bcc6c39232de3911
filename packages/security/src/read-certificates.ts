import type { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { CertificatePlace, CertificateSet } from '@flotilla/runtime';
import { CertificateError } from './certificate-error.ts';
import { peerName } from './find-user.ts';
import { identityOf } from './identity.ts';
import { readPeerCertificates } from './peer-certificates.ts';
import { isKeyOf, issuerOf, parseCertificate, parseCertificates } from './pem-files.ts';

/** A certificate set with the facts read from its certificate. */
export interface CheckedSet extends CertificateSet {
  readonly validUntilMs: number;
}

/**
 * Reads the certificates of a place and checks that they belong together, are valid at `nowMs`, and are those of `place.name`: a node's,
 * the user's of that name, or an etcd member's.
 *
 * @throws {CertificateError}
 */
export async function readCertificates(place: CertificatePlace, nowMs: number): Promise<CheckedSet> {
  const { name, peer } = place;
  if (peer !== undefined) return readPeerCertificates(peer, nowMs);
  // One after another, so that the same part is named whenever several are missing.
  const authorities = await readPart(place, 'ca.crt');
  const certificate = await readPart(place, `${name}.crt`);
  const key = await readPart(place, `${name}.key`);
  const path = join(place.directory, `${name}.crt`);
  const own = parseCertificate(certificate, path);
  if (!isKeyOf(own, key, join(place.directory, `${name}.key`))) {
    throw new CertificateError(`${path} does not belong to ${name}.key beside it: copy both again`);
  }
  const issuer = issuerOf(own, parseCertificates(authorities, join(place.directory, 'ca.crt')));
  if (issuer === undefined) {
    const cure = 'take both from the directory in which `flotilla cert` made them';
    throw new CertificateError(`${path} is not signed by the authority in ca.crt beside it: ${cure}`);
  }
  const validUntilMs = Math.min(checkTime(own, path, place, nowMs), checkTime(issuer, 'ca.crt', place, nowMs));
  const identity = identityOf(own);
  const isOwn = name === 'node' ? identity?.type === 'node' : identity?.type === 'user' && identity.name === name;
  const isOfEtcd = name === peerName && identity === undefined;
  if (!isOwn && !isOfEtcd) throw new CertificateError(`${path} is not the certificate of ${name}; ${cureFor(name)}`);
  return { authorities, certificate, key, validUntilMs };
}

/** The files that `readCertificates` reads. */
export function pathsOf({ directory, name, peer }: CertificatePlace): string[] {
  if (peer !== undefined) return [peer.trustedCaFile, peer.certFile, peer.keyFile];
  return ['ca.crt', `${name}.crt`, `${name}.key`].map((file) => join(directory, file));
}

/** The command that makes the certificate of a name. */
export function cureFor(name: string): string {
  const client = name === 'root' ? 'flotilla cert client --renew' : `flotilla cert client ${name} --renew`;
  const command = name === 'node' ? 'flotilla cert node --host HOST,… --renew' : client;
  return `\`${command}\` makes one`;
}

async function readPart(place: CertificatePlace, file: string): Promise<Buffer> {
  const path = join(place.directory, file);
  try {
    return await readFile(path);
  } catch (cause) {
    const { code, message } = cause as NodeJS.ErrnoException;
    if (code !== 'ENOENT') throw new CertificateError(`cannot read ${path}: ${message}`, { cause });
    const cure = file === 'ca.crt' ? '`flotilla cert init` makes an authority' : cureFor(place.name);
    throw new CertificateError(`there is no ${path}: ${cure}`, { cause });
  }
}

function checkTime(certificate: X509Certificate, path: string, { name }: CertificatePlace, nowMs: number): number {
  const until = Date.parse(certificate.validTo);
  if (until <= nowMs) {
    const cure = path === 'ca.crt' ? '`flotilla cert init --renew` makes another' : cureFor(name);
    throw new CertificateError(`${path} expired on ${certificate.validTo}: ${cure}`);
  }
  if (Date.parse(certificate.validFrom) > nowMs) {
    const cure = 'is the clock of this machine right?';
    throw new CertificateError(`${path} is valid from ${certificate.validFrom} on: ${cure}`);
  }
  return until;
}
