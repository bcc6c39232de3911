import { randomBytes } from 'node:crypto';
import { type ClusterCut, UnavailableError } from '@flotilla/client';
import { flotillapb } from '@flotilla/protocol';
import { backupFormat } from '../backup/backup-file.ts';
import { checkBackupOutput, type Written, writeBackup } from '../backup/backup-output.ts';
import { isRestoreMark } from '../backup/cluster-records.ts';
import { halfRestoredError } from '../backup/half-restored.ts';
import { readSettings } from '../backup/scheduler-settings.ts';
import type { ClusterConnection } from '../cluster-connection.ts';
import { type Command, type CommandContext, CommandError, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { grouped, shortDuration, sizeText } from '../load/progress.ts';
import { ProgressDisplay } from '../load/progress-display.ts';
import { isStandardOutput, isStream } from '../whole-file.ts';
import { explainingLostMajority } from './lost-majority.ts';

/** Arguments of `backup`. */
export interface BackupArguments {
  /** A file, a pipe, or `-` for standard output. */
  readonly file: string;
  /** The directories of stopped nodes, instead of a running cluster. */
  readonly dataDir?: readonly string[] | undefined;
}

/** Cuts that are begun when a store goes away with its part of one. */
const maxCuts = 3;

/** `backup FILE`: writes everything that the cluster holds at one moment to a file, which appears under its name once it is whole. */
export const backup: Command<BackupArguments> = async (context, { dataDir, file }) => {
  const { interrupt, options, runtime, terminal } = context;
  const beganMs = runtime.clock.monotonicMs();
  checkBackupOutput(context, file);
  const writing =
    dataDir === undefined
      ? explainingLostMajority(context, () => backUpCluster(context, file))
      : (await import('../recover/backup-directories.ts')).backUpDirectories(context, dataDir, file);
  const { bytes, pairs } = await writing.catch((cause: unknown) => {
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

async function backUpCluster(context: CommandContext, file: string): Promise<Written> {
  const isFinal = await isStream(file);
  return withConnection(context, async (connection) => {
    for (let attempt = 1; ; attempt += 1) {
      const written: Written = { pairs: 0, bytes: 0 };
      try {
        await backUp(context, connection, file, written);
        return written;
      } catch (error) {
        const mayRepeat = error instanceof UnavailableError && !(isFinal && written.bytes > 0);
        if (!mayRepeat || context.interrupt.aborted || attempt === maxCuts) throw error;
        context.terminal.writeError(`${error.message}; beginning again\n`);
      }
    }
  });
}

async function backUp(
  context: CommandContext,
  connection: ClusterConnection,
  file: string,
  written: Written,
): Promise<void> {
  const { interrupt, runtime, terminal } = context;
  const cut = await connection.takeCut(interrupt);
  const display = new ProgressDisplay(terminal, runtime.timers, () =>
    sampleOf(written, cut, runtime.clock.monotonicMs()),
  );
  try {
    if ((await (await connection.records()).mark(interrupt)) !== undefined) throw halfRestoredError();
    await writeBackup(
      context,
      file,
      await headerOf(connection, runtime.clock.wallMs(), interrupt),
      pagesOf(cut),
      written,
    );
  } finally {
    display.close();
    await cut.close();
  }
}

/** The cut has the mark of a restore that has ended just after the cut was taken. */
async function* pagesOf(cut: ClusterCut): AsyncGenerator<flotillapb.CutPage> {
  for await (const { columnFamily: cf, pairs } of cut.pages()) {
    if (cf === 'default' && pairs.some(({ key }) => isRestoreMark(key))) throw halfRestoredError();
    yield flotillapb.CutPage.create({ cf, pairs });
  }
}

/** After the cut was taken, so that the timestamp is later than everything in it. */
async function headerOf(
  connection: ClusterConnection,
  timeMs: number,
  signal: AbortSignal,
): Promise<flotillapb.BackupHeader> {
  const { safePointMs, timestampMs } = await (await connection.records()).time(signal);
  const operators = await connection.operators(signal);
  const { formerClusterIds = [] } = await operators.getMembers(signal);
  const { clusterId } = connection;
  const identity = { format: backupFormat, id: randomBytes(16), clusterId, formerClusterIds };
  return flotillapb.BackupHeader.create({
    ...identity,
    timeMs,
    timestampMs,
    safePointMs,
    ...(await readSettings(operators, signal)),
  });
}

function sampleOf({ bytes, pairs }: Written, { approximateBytes }: ClusterCut, atMs: number) {
  const totalBytes = approximateBytes === 0 ? undefined : Math.max(approximateBytes, bytes);
  return { records: pairs, skipped: 0, waiting: 0, bytes, totalBytes, atMs };
}
