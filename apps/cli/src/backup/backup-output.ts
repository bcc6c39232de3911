import type { BackupTarget } from '@flotilla/client';
import { isStandardOutput, isStream, writeWholeFile } from '@flotilla/runtime';
import { type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { OutputClosedError } from '../terminal.ts';

/** Refuses to fill a terminal with a backup. */
export function checkBackupOutput({ terminal }: CommandContext, file: string): void {
  if (!isStandardOutput(file) || !terminal.isOutputTty) return;
  throw new CommandError('a backup is not written to a terminal', exitCode.usage, {
    hint: 'name a file, or redirect the output',
  });
}

/** A file, a pipe or standard output as the place of a backup. */
export async function backupTarget({ terminal }: CommandContext, file: string): Promise<BackupTarget> {
  if (!isStandardOutput(file)) return { isStream: await isStream(file), fill: (work) => writeWholeFile(file, work) };
  return {
    isStream: true,
    async fill(work) {
      try {
        const result = await work((chunk) => terminal.write(chunk));
        await terminal.flush();
        return result;
      } catch (cause) {
        if (!(cause instanceof OutputClosedError)) throw cause;
        // A reader may want only the first lines of a scan, but not only the beginning of a backup.
        throw new CommandError('the reader has closed the pipe before the backup was whole', exitCode.outputFailed, {
          cause,
        });
      }
    },
  };
}
