// Certificates that were not made by `flotilla cert`, and are named file by file, as etcd's options name them.
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { createSecureContext } from 'node:tls';
import type { CertificateSet } from '@flotilla/runtime';
import { CertificateError } from './certificate-error.ts';
import { secureContextOptions } from './secure-context.ts';

/** The paths of a certificate, of its key, and of the authorities by which others are verified. */
export interface PemFiles {
  readonly certFile: string;
  readonly keyFile: string;
  readonly trustedCaFile?: string | undefined;
}

/** Reads the files without looking into them. Without `trustedCaFile` the authorities are empty. @throws {CertificateError} */
export async function readPemFiles({ certFile, keyFile, trustedCaFile }: PemFiles): Promise<CertificateSet> {
  const read = (path: string): Promise<Buffer> =>
    readFile(path).catch((cause: Error) => {
      throw new CertificateError(`cannot read ${path}: ${cause.message}`, { cause });
    });
  return {
    certificate: await read(certFile),
    key: await read(keyFile),
    authorities: trustedCaFile === undefined ? Buffer.alloc(0) : await read(trustedCaFile),
  };
}

/** Checks that TLS can use what was read from the files, and returns the Unix time in milliseconds at which that ends. @throws {CertificateError} */
export function checkPemFiles(
  { certFile, keyFile, trustedCaFile }: PemFiles,
  read: CertificateSet,
  nowMs: number,
): number {
  const own = parseCertificate(read.certificate, certFile);
  const validUntilMs = Date.parse(own.validTo);
  if (validUntilMs <= nowMs) throw new CertificateError(`${certFile} expired on ${own.validTo}`);
  if (trustedCaFile !== undefined) parseCertificate(read.authorities, trustedCaFile);
  if (!isKeyOf(own, read.key, keyFile)) throw new CertificateError(`${keyFile} is not the key of ${certFile}`);
  attempt(`TLS cannot use ${certFile}: its key may be too weak`, () => createSecureContext(secureContextOptions(read)));
  return validUntilMs;
}

/** The first certificate of a file. @throws {CertificateError} */
export function parseCertificate(pem: Buffer, path: string): X509Certificate {
  return attempt(`${path} is not a certificate in PEM form`, () => new X509Certificate(String(pem)));
}

/** Each certificate of a file. @throws {CertificateError} if there is none. */
export function parseCertificates(pem: Buffer, path: string): X509Certificate[] {
  const found = certificateTextsOf(pem);
  return (found.length > 0 ? found : ['']).map((each) => parseCertificate(Buffer.from(each, 'latin1'), path));
}

/** The certificates of a file, each in PEM form. */
export function certificateTextsOf(pem: Buffer): string[] {
  return pem.toString('latin1').match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
}

/** Whether the key in a file belongs to a certificate. @throws {CertificateError} */
export function isKeyOf(certificate: X509Certificate, pem: Buffer, path: string): boolean {
  return attempt(`${path} is not a private key in PEM form`, () => certificate.checkPrivateKey(createPrivateKey(pem)));
}

/** The one of `candidates` that has signed a certificate. */
export function issuerOf(
  certificate: X509Certificate,
  candidates: readonly X509Certificate[],
): X509Certificate | undefined {
  return candidates.find((candidate) => certificate.checkIssued(candidate) && certificate.verify(candidate.publicKey));
}

function attempt<T>(failure: string, task: () => T): T {
  try {
    return task();
  } catch (cause) {
    throw new CertificateError(failure, { cause });
  }
}
