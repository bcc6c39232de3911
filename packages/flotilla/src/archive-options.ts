/** Where a database is backed up continuously, and for how long. */
export interface ArchiveOptions {
  /** `s3://bucket/prefix`, which is reached by the `AWS_*` variables, or a directory. */
  readonly url: string | URL;
  /** How far back every moment can be restored, such as `'12h'`. Defaults to `'7d'`. */
  readonly keep?: string | undefined;
  /** A file of at least 32 random bytes, with which the archive is encrypted. No restore is possible without it. */
  readonly keyFile?: string | undefined;
}
