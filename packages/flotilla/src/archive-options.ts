import type { TemporalDuration } from '@flotilla/runtime';

/** Where a database is backed up continuously, and for how long. */
export interface ArchiveOptions {
  /** `s3://bucket/prefix`, which is reached by the `AWS_*` variables, or a directory. */
  readonly url: string | URL;
  /** How far back every moment can be restored, such as `'12h'`. Without it the archive keeps its stored value, and a new one `'7d'`. */
  readonly keep?: string | TemporalDuration | undefined;
  /** A file of at least 32 random bytes, with which the archive is encrypted. No restore is possible without it. `undefined` is refused. */
  readonly keyFile?: string;
  /** The least time between two uploads, from `'100ms'` to `'5m'`. A lost machine takes the writes of this time along. Defaults to `'1s'`. */
  readonly interval?: string | TemporalDuration | undefined;
  /**
   * With `'ifEmpty'`, a directory without a database first gets the archive's latest state, if there is one. `open` waits up to `timeoutMs`
   * for an instance that still writes the archive to close, and rejects with `archiveInUse` after that.
   */
  readonly restore?: 'ifEmpty' | undefined;
  /**
   * Takes the archive from the database that has it, or begins a new archive where one has gone. The value is the name that the warning or
   * the error gives, and is good for that one takeover.
   */
  readonly takeOver?: string | undefined;
}
