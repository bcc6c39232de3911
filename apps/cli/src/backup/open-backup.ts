import { BackupError, type BackupFile, openBackup as openBackupFile } from '@flotilla/archive';
import { CommandError } from '../command-context.ts';
import { describeFailure } from '../failure.ts';

/**
 * Opens a backup and reads its header.
 *
 * @throws {CommandError} when it cannot be read, or is none. Its `pages` fail with a `CommandError` too.
 */
export async function openBackup(path: string): Promise<BackupFile> {
  const file = await openBackupFile(path).catch(rethrow);
  async function* pages() {
    try {
      yield* file.pages();
    } catch (error) {
      rethrow(error);
    }
  }
  return { ...file, pages };
}

function rethrow(error: unknown): never {
  if (!(error instanceof BackupError)) throw error;
  const { exitCode, hint, message } = describeFailure(error);
  throw new CommandError(message, exitCode, { cause: error.cause, ...(hint !== undefined && { hint }) });
}
