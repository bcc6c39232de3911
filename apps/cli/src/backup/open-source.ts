import { openSource, type ReadOptions, type RestoreSource, type SourceOptions } from '@flotilla/archive';
import { type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import type { TimeAgo } from '../option-time.ts';

/** The arguments by which a command names a backup, or an archive at some moment. */
export interface SourceArguments {
  /** A file, a pipe, `-` for standard input, the directory of an archive, or `s3://bucket/prefix`. */
  readonly file: string;
  readonly at?: Date | undefined;
  readonly keyFile?: string | undefined;
}

/** Opens whatever a restore reads, as the records of a backup. The caller closes it. @throws {BackupError} or {CommandError}. */
export function openRestoreSource(
  context: CommandContext,
  { at, file, keyFile }: SourceArguments,
  choice: Pick<SourceOptions, 'atMs' | 'readsVersions'> = {},
): Promise<RestoreSource> {
  const { terminal } = context;
  const isInput = file === '-' || file === '/dev/stdin';
  if (isInput && terminal.isInputTty) throw new CommandError('a backup is not read from a terminal', exitCode.usage);
  const source = isInput ? { name: 'standard input', chunks: terminal.input } : file;
  const onWait = (text: string): void => terminal.writeError(`${text}\n`);
  return openSource(source, { ...readOptionsOf(context, keyFile), ...momentOf({ at }), ...choice, onWait });
}

/** The time of `--at`, with the duration that it was given as. */
export function momentOf({ at }: Pick<SourceArguments, 'at'>): Pick<SourceOptions, 'agoMs' | 'atMs'> {
  return { atMs: at?.getTime(), agoMs: (at as Partial<TimeAgo> | undefined)?.agoMs };
}

/** A command reads an archive with the credentials of its own environment. */
export function readOptionsOf({ interrupt, runtime }: CommandContext, keyFile: string | undefined): ReadOptions {
  return { keyFile, environment: process.env, runtime, signal: interrupt };
}
