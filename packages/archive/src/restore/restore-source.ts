import type { KnownArchive } from '../archive-record.ts';
import type { BackupFile } from './backup-file.ts';
import type { ArchiveChoice } from './restore-mark.ts';

/** What a source has that is a moment of an archive. */
export interface ArchiveOrigin {
  readonly choice: ArchiveChoice;
  /** What a database that is restored from the source knows of the archive. */
  readonly known: KnownArchive;
  /** The Unix time of the full backup, which has the scheduler's settings. */
  readonly fullBackupMs: number;
  /** Keeps copies of the files that come from a server, and reads those that an earlier run has left there. */
  keepFilesIn(directory: string): void;
  /** The source that an earlier run has chosen from the same archive. @throws {BackupError} */
  chosenBefore(choice: ArchiveChoice): Promise<RestoreSource>;
}

/** The records of a backup, wherever they come from. */
export interface RestoreSource extends BackupFile {
  readonly isArchive: boolean;
  readonly archive?: ArchiveOrigin | undefined;
  /** What a user should be told about the records, each as a sentence without its full stop. */
  readonly notes: readonly string[];
  /**
   * The same moment from other files, after `pages` has failed with `error`. An archive may have an earlier full backup that serves.
   *
   * @throws the error, or one that also tells which times are left.
   */
  alternativeAfter(error: unknown): Promise<RestoreSource>;
}
