import type { ArchiveFiles } from '../archive-files.ts';
import { type BackupError, isBackupError } from '../backup-error.ts';
import type { ChangeFileHeader } from '../format/file-content.ts';

/** So many of the last files are tried before an archive counts as unreadable. */
export const tailLength = 16;

/** Whether an error is about one file that is missing or damaged. A file of a later format is neither. */
export function isDamage(error: unknown): error is BackupError & { readonly file: string } {
  return isBackupError(error, 'backupDamaged') && error.file !== undefined;
}

/** The result of a read; `undefined` if its file is missing or damaged, which `onDamage` hears of. */
export function unlessDamaged<Result>(
  read: Promise<Result>,
  onDamage?: (error: BackupError & { readonly file: string }) => void,
): Promise<Result | undefined> {
  return read.catch((error: unknown) => {
    if (!isDamage(error)) throw error;
    onDamage?.(error);
    return undefined;
  });
}

/** The header of the last of some files of changes that can be read. */
export async function lastReadable(
  files: ArchiveFiles,
  sequences: readonly number[],
): Promise<ChangeFileHeader | undefined> {
  for (const sequence of sequences.slice(-tailLength).reverse()) {
    const file = await unlessDamaged(files.readChanges(sequence));
    if (file !== undefined) return file.header;
  }
  return undefined;
}
