import type { flotillapb } from '@flotilla/protocol';
import { type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { OutputClosedError } from '../terminal.ts';
import { type FileWrite, isStandardOutput, writeWholeFile } from '../whole-file.ts';
import { BackupWriter } from './backup-file.ts';

/** How much of a backup has been written. */
export interface Written {
  pairs: number;
  bytes: number;
}

/** Refuses to fill a terminal with a backup. */
export function checkBackupOutput({ terminal }: CommandContext, file: string): void {
  if (!isStandardOutput(file) || !terminal.isOutputTty) return;
  throw new CommandError('a backup is not written to a terminal', exitCode.usage, {
    hint: 'name a file, or redirect the output',
  });
}

/** Writes a backup to a file, a pipe or standard output, and counts in `written`. */
export async function writeBackup(
  { interrupt, terminal }: CommandContext,
  file: string,
  header: flotillapb.BackupHeader,
  pages: AsyncIterable<flotillapb.CutPage>,
  written: Written,
): Promise<void> {
  const writeAll = async (write: FileWrite): Promise<void> => {
    const writer = new BackupWriter(async (chunk) => {
      await write(chunk);
      written.bytes += chunk.length;
    });
    await writer.begin(header);
    for await (const page of pages) {
      interrupt.throwIfAborted();
      await writer.add(page);
      written.pairs += page.pairs.length;
    }
    await writer.end();
  };
  if (!isStandardOutput(file)) return writeWholeFile(file, writeAll);
  try {
    await writeAll((chunk) => terminal.write(chunk));
    await terminal.flush();
  } catch (cause) {
    if (!(cause instanceof OutputClosedError)) throw cause;
    // A reader may want only the first lines of a scan, but not only the beginning of a backup.
    throw new CommandError('the reader has closed the pipe before the backup was whole', exitCode.outputFailed, {
      cause,
    });
  }
}
