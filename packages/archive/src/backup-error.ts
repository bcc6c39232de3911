import { CodedError } from '@flotilla/runtime';

/**
 * Why a backup or an archive could not be written, read or restored.
 *
 * - `invalidSetting`: the name of the source or target, the key file or the `AWS_*` variables cannot be used, or nothing is found under that name.
 * - `wrongKey`: the archive was written with another key, or with none.
 * - `archiveUnavailable`: the directory or the S3 server fails or does not answer. The same call can succeed later.
 * - `archiveDenied`: the S3 server refuses the credentials, or does not have the bucket.
 * - `archiveInUse`: the archive belongs to another database or has later writes than this one, or the database has another archive.
 * - `backupDamaged`: a file is missing or damaged, or is of a later version. The message names the file.
 * - `noSuchTime`: the archive cannot be restored to that time. The message names the nearest times.
 * - `restoreRefused`: the directory or the cluster cannot take the backup, mostly because it holds data already.
 */
export type BackupErrorCode =
  | 'invalidSetting'
  | 'wrongKey'
  | 'archiveUnavailable'
  | 'archiveDenied'
  | 'archiveInUse'
  | 'backupDamaged'
  | 'noSuchTime'
  | 'restoreRefused';

/** What a `BackupError` tells beside its message. */
export interface BackupErrorOptions extends ErrorOptions {
  readonly hint?: string | undefined;
  readonly file?: string | undefined;
  readonly wasAnswered?: boolean | undefined;
}

/** A failure of a backup, an archive or a restore. No message has a credential or a key. */
export class BackupError extends CodedError<BackupErrorCode> {
  /** A suggested remedy for a user of the command line. */
  readonly hint: string | undefined;
  /** The file of an archive that is missing or damaged, by its name within the archive. */
  readonly file: string | undefined;
  /** Whether a server has said that it is unavailable, so that its address is known to be right. */
  readonly wasAnswered: boolean;

  constructor(code: BackupErrorCode, message: string, options: BackupErrorOptions = {}) {
    super(code, message, options);
    this.name = 'BackupError';
    this.hint = options.hint;
    this.file = options.file;
    this.wasAnswered = options.wasAnswered === true;
  }

  override get isRetryable(): boolean {
    return this.code === 'archiveUnavailable';
  }
}

/** Whether an error is a `BackupError` with one of the codes. */
export function isBackupError(error: unknown, ...codes: readonly BackupErrorCode[]): error is BackupError {
  return error instanceof BackupError && codes.includes(error.code);
}
