import {
  type BackupContents,
  checkSource,
  type RestoreBackupOptions,
  type RestoreProgress,
  type RestoreSource,
  restoreBackup,
  resumedSource,
} from '@flotilla/archive';
import { formatTime } from '@flotilla/runtime';
import { momentOf, openRestoreSource, type SourceArguments } from '../backup/open-source.ts';
import type { CollectionArguments } from '../collection/restore/restore-collection.ts';
import { type Command, type CommandContext, CommandError, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { grouped, shortDuration, sizeText } from '../load/progress.ts';
import { ProgressDisplay } from '../load/progress-display.ts';

/** Arguments of `restore`. */
export interface RestoreArguments extends SourceArguments, Partial<CollectionArguments> {
  /** Reads the source and connects to nothing. */
  readonly check?: boolean | undefined;
  readonly trial?: boolean | undefined;
}

/** The source that was read to its end, and what it holds. */
interface Read {
  readonly source: RestoreSource;
  readonly contents: BackupContents;
}

/**
 * `restore SOURCE`: brings a backup, or an archive as of some moment, into a new cluster or a new directory. Nothing is written to a cluster
 * before the whole source was found to be as it was written. A pipe can be read only once, so its pages are written as they come. Run again
 * after a stop, it goes on.
 */
export const restore: Command<RestoreArguments> = async (context, args) => {
  const { interrupt, options, runtime } = context;
  const beganMs = runtime.clock.monotonicMs();
  const [directory, further] = options.dataDir ?? [];
  if (further !== undefined) throw new CommandError('this command takes one --data-dir', exitCode.usage);
  if (args.in !== undefined) {
    const { restoreCollection } = await import('../collection/restore/restore-collection.ts');
    return restoreCollection(context, { ...args, in: args.in });
  }
  for (const name of ['as', 'merge', 'replace'] as const) {
    if (args[name] !== undefined)
      throw new CommandError(`--${name} needs --in, the collection to restore`, exitCode.usage);
  }
  let opened: RestoreSource | undefined;
  try {
    let read: Read;
    if (directory === undefined || args.check === true) {
      opened = await openRestoreSource(context, args);
      read = await readOrRestore(context, opened, args);
    } else read = await intoDirectory(context, args, directory);
    const done = args.check === true ? 'the backup is whole' : 'restored';
    await report(context, read, done, (runtime.clock.monotonicMs() - beganMs) / 1_000);
    return exitCode.ok;
  } catch (error) {
    if (!interrupt.aborted) throw error;
    const advice = 'run the same command again to go on, and do not use the cluster before';
    const message = `stopped; ${directory === undefined ? advice : 'nothing was restored'}`;
    throw new CommandError(message, exitCode.interrupted, { cause: error });
  } finally {
    await opened?.close();
  }
};

function readOrRestore(context: CommandContext, opened: RestoreSource, args: RestoreArguments): Promise<Read> {
  if (args.check === true) return withProgress(context, (pass) => checkSource(opened, pass));
  return intoCluster(context, opened, args.trial === true);
}

async function intoCluster(context: CommandContext, opened: RestoreSource, isTrial: boolean): Promise<Read> {
  const { interrupt, runtime, terminal } = context;
  const onNote = (note: string): void => terminal.writeError(`${note}\n`);
  // A file is checked before anything connects. Which records of an archive are meant, a restore that was begun has decided.
  const check = () => withProgress(context, (pass) => checkSource(opened, pass));
  const ofFile = opened.bytes === undefined || opened.isArchive ? undefined : await check();
  return withConnection(context, async (connection) => {
    const records = await connection.records();
    const resumed = opened.isArchive ? await resumedSource(opened, await records.restoreMark(interrupt)) : undefined;
    const checked = opened.isArchive && resumed === undefined ? await check() : ofFile;
    const source = resumed ?? checked?.source ?? opened;
    const operators = await connection.operators(interrupt);
    const destination = { records, scheduler: operators, settings: operators, clock: runtime.clock };
    const contents = await withProgress(context, (pass) =>
      restoreBackup(source, destination, { ...pass, contents: checked?.contents, isTrial, onNote }),
    );
    return { source: { ...source, notes: [...source.notes, ...clusterNotesOf(source, isTrial)] }, contents };
  });
}

function clusterNotesOf({ archive }: RestoreSource, isTrial: boolean): string[] {
  if (archive === undefined) return [];
  const settings = `the scheduler's settings are those of the full backup of ${formatTime(archive.fullBackupMs)}`;
  const start = `the cluster writes no archive yet; flotilla archive start goes on with ${archive.known.url}`;
  return isTrial ? [settings] : [settings, start];
}

async function intoDirectory(context: CommandContext, args: RestoreArguments, directory: string): Promise<Read> {
  const { restoreDirectory } = await import('@flotilla/embedded/restore');
  const onNote = (note: string): void => context.terminal.writeError(`${note}\n`);
  const options = { ...momentOf(args), isTrial: args.trial, onNote };
  const open = (atMs: number | undefined) => openRestoreSource(context, args, { atMs });
  return withProgress(context, (pass) => restoreDirectory(open, directory, { ...pass, ...options }));
}

/** Shows how much of one pass over the source is done. */
async function withProgress<Result>(
  context: CommandContext,
  work: (pass: RestoreBackupOptions) => Promise<Result>,
): Promise<Result> {
  let done: RestoreProgress = { records: 0, bytes: 0, totalBytes: undefined };
  using _display = new ProgressDisplay(context, () => done);
  const onProgress = (progress: RestoreProgress): void => {
    done = progress;
  };
  return await work({ signal: context.interrupt, onProgress });
}

async function report(
  { options, terminal }: CommandContext,
  { contents, source }: Read,
  done: string,
  seconds: number,
): Promise<void> {
  const { header, isArchive, notes } = source;
  const { pairs } = contents;
  const takenAt = new Date(header.timeMs).toISOString();
  const bytes = source.bytes ?? contents.bytes;
  if (options.json) {
    await terminal.write(`${JSON.stringify({ done, pairs, bytes, takenAt, seconds, ...(isArchive && { notes }) })}\n`);
    return;
  }
  for (const note of notes) terminal.writeError(`note: ${note}\n`);
  terminal.writeError(
    `${done}: ${grouped(pairs)} records, ${sizeText(bytes)}, of ${takenAt}, in ${shortDuration(seconds)}\n`,
  );
}
