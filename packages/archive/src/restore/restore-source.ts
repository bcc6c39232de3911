import type { BackupFile } from './backup-file.ts';

/** The records of a backup, wherever they come from. */
export interface RestoreSource extends BackupFile {
  readonly isArchive: boolean;
  /** What a user should be told about the records, each as a sentence without its full stop. */
  readonly notes: readonly string[];
  /**
   * The same moment from other files, after `pages` has failed with `error`. An archive may have an earlier full backup that serves.
   *
   * @throws the error, or one that also tells which times are left.
   */
  alternativeAfter(error: unknown): Promise<RestoreSource>;
}
