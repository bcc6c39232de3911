import { type BackupProgress, type BackupSize, backUpCluster, HalfRestoredError } from '@flotilla/client';
import { isStandardOutput } from '@flotilla/runtime';
import { backupTarget, checkBackupOutput } from '../backup/backup-output.ts';
import { type Command, type CommandContext, CommandError, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { grouped, shortDuration, sizeText } from '../load/progress.ts';
import { ProgressDisplay } from '../load/progress-display.ts';
import { closedDirectories } from '../with-keys.ts';
import { explainingLostMajority } from './lost-majority.ts';

/** Arguments of `backup`. */
export interface BackupArguments {
  /** A file, a pipe, or `-` for standard output. */
  readonly file: string;
}

/** `backup FILE`: writes everything that the cluster holds at one moment to a file, which appears under its name once it is whole. */
export const backup: Command<BackupArguments> = async (context, { file }) => {
  const { interrupt, options, runtime, terminal } = context;
  const beganMs = runtime.clock.monotonicMs();
  checkBackupOutput(context, file);
  const { bytes, pairs } = await backUp(context, file).catch((cause: unknown) => {
    throw interrupt.aborted
      ? new CommandError('stopped; no backup was written', exitCode.interrupted, { cause })
      : cause;
  });
  const seconds = (runtime.clock.monotonicMs() - beganMs) / 1_000;
  const json = `${JSON.stringify({ file, pairs, bytes, seconds })}\n`;
  const text = `${sizeText(bytes)} in ${grouped(pairs)} records, in ${shortDuration(seconds)}: ${file}\n`;
  if (options.json && !isStandardOutput(file)) await terminal.write(json);
  else terminal.writeError(options.json ? json : text);
  return exitCode.ok;
};

async function backUp(context: CommandContext, file: string): Promise<BackupSize> {
  if (context.options.dataDir === undefined)
    return explainingLostMajority(context, (timed) => backUpRunning(timed, file));
  const closed = await closedDirectories(context);
  if (closed === undefined) return backUpRunning(context, file);
  return (await import('../recover/backup-directories.ts')).backUpDirectories(context, closed, file);
}

function backUpRunning(context: CommandContext, file: string): Promise<BackupSize> {
  const { interrupt: signal, terminal } = context;
  return withConnection(context, async (connection) => {
    // The backup would find the mark too, but perhaps after much has gone into a pipe.
    if ((await (await connection.records()).mark(signal)) !== undefined) throw new HalfRestoredError();
    let progress: BackupProgress = { pairs: 0, bytes: 0, totalBytes: undefined };
    using _display = new ProgressDisplay(context, () => ({ ...progress, records: progress.pairs }));
    return await backUpCluster(await connection.backupSource(signal), await backupTarget(context, file), {
      signal,
      onProgress: (latest) => {
        progress = latest;
      },
      onRepeat: ({ message }) => terminal.writeError(`${message}; beginning again\n`),
    });
  });
}
