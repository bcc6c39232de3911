/** A process's certificate and key, and the authorities by which it verifies others, in PEM form. */
export interface CertificateSet {
  /** The certificates of the trusted authorities; several while one authority takes the place of another. */
  readonly authorities: Buffer;
  readonly certificate: Buffer;
  readonly key: Buffer;
}

/** The files of a set of certificates: `ca.crt`, `NAME.crt` and `NAME.key` of a directory. */
export interface CertificatePlace {
  readonly directory: string;
  readonly name: string;
  /** The token of a user who has logged in with a password over another user's certificate. */
  readonly login?: string | undefined;
}

/** The certificates of this process, which may be exchanged while it runs. */
export interface Certificates {
  /** The latest set; another object after each exchange. Only sets that are whole and valid are ever here. */
  readonly current: CertificateSet;
  /** For how many days the latest set is valid yet. */
  readonly daysLeft: number;
  /** Where another thread of this process reads them. */
  readonly place: CertificatePlace;
  /** Calls `listener` after each exchange; the returned function unsubscribes. */
  follow(listener: (current: CertificateSet) => void): () => void;
}
