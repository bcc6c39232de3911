import { FlotillaError } from '@flotilla/runtime';

/** Certificates that cannot be used; the message says what to do about it. */
export class CertificateError extends FlotillaError {
  readonly code = 'invalidCertificates';

  constructor(message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = 'CertificateError';
  }
}
