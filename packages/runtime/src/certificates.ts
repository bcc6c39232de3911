/** A process's certificate and key, and the authorities by which it verifies others, in PEM form. */
export interface CertificateSet {
  /** The certificates of the trusted authorities; several while one authority takes the place of another. */
  readonly authorities: Buffer;
  readonly certificate: Buffer;
  readonly key: Buffer;
}

/** What TLS may use, on both ends of a connection. */
export interface TlsLimits {
  /** Defaults to TLS 1.2. */
  readonly minVersion?: 'TLSv1.2' | 'TLSv1.3' | undefined;
  /** Defaults to TLS 1.3. */
  readonly maxVersion?: 'TLSv1.2' | 'TLSv1.3' | undefined;
  /** OpenSSL's names of cipher suites, with colons between them. Defaults to Node's list. */
  readonly ciphers?: string | undefined;
}

/** The peer certificate of an etcd member, and etcd's rules for the certificates of other members. The files are in PEM form. */
export interface PeerCertificates {
  readonly certFile: string;
  readonly keyFile: string;
  readonly trustedCaFile: string;
  /** If there are any, a node's certificate must have one of these as its common name. */
  readonly allowedCommonNames: readonly string[];
  /** If there are any, a node's certificate must be valid for one of these hosts. */
  readonly allowedHosts: readonly string[];
  /** Whether a node may connect from an address that its certificate does not name. */
  readonly allowsAnyAddress: boolean;
}

/** The files of a set of certificates: `ca.crt`, `NAME.crt` and `NAME.key` of a directory. */
export interface CertificatePlace {
  readonly directory: string;
  readonly name: string;
  /** The token of a user who has logged in with a password over another user's certificate. */
  readonly login?: string | undefined;
  /** Takes the place of the directory's files. All who may connect are nodes then. */
  readonly peer?: PeerCertificates | undefined;
  readonly limits?: TlsLimits | undefined;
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
