import { randomBytes } from 'node:crypto';
import { type ClusterCut, UnavailableError } from '@flotilla/client';
import { flotillapb } from '@flotilla/protocol';
import { BackupWriter, backupFormat } from '../backup/backup-file.ts';
import type { ClusterConnection } from '../cluster-connection.ts';
import { type Command, type CommandContext, CommandError, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { grouped, shortDuration } from '../load/progress.ts';
import { ProgressDisplay } from '../load/progress-display.ts';
import { type FileWrite, writeWholeFile } from '../whole-file.ts';

/** Arguments of `backup`. */
export interface BackupArguments {
  readonly file: string;
}

/** The progress of a backup. */
interface Written {
  pairs: number;
  bytes: number;
}

/** Cuts that are begun when a store goes away with its part of one. */
const maxCuts = 3;

/** `backup FILE`: writes everything that the cluster holds at one moment to a file, which appears under its name once it is whole. */
export const backup: Command<BackupArguments> = async (context, { file }) => {
  const { interrupt, options, runtime, terminal } = context;
  const beganMs = runtime.clock.monotonicMs();
  const { bytes, pairs } = await withConnection(context, async (connection) => {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await writeWholeFile(file, (write) => backUp(context, connection, write));
      } catch (error) {
        if (interrupt.aborted) {
          throw new CommandError('stopped; no backup was written', exitCode.interrupted, { cause: error });
        }
        if (!(error instanceof UnavailableError) || attempt === maxCuts) throw error;
        terminal.writeError(`${error.message}; beginning again\n`);
      }
    }
  });
  const seconds = (runtime.clock.monotonicMs() - beganMs) / 1_000;
  if (options.json) await terminal.write(`${JSON.stringify({ file, pairs, bytes, seconds })}\n`);
  else terminal.writeError(`${sizeText(bytes)} in ${grouped(pairs)} records, in ${shortDuration(seconds)}: ${file}\n`);
  return exitCode.ok;
};

async function backUp(
  { interrupt, runtime, terminal }: CommandContext,
  connection: ClusterConnection,
  write: FileWrite,
): Promise<Written> {
  const written: Written = { pairs: 0, bytes: 0 };
  const cut = await connection.takeCut(interrupt);
  const display = new ProgressDisplay(terminal, runtime.timers, () =>
    sampleOf(written, cut, runtime.clock.monotonicMs()),
  );
  try {
    const writer = new BackupWriter(async (chunk) => {
      await write(chunk);
      written.bytes += chunk.length;
    });
    await writer.begin(await headerOf(connection, runtime.clock.wallMs(), interrupt));
    for await (const { columnFamily: cf, pairs } of cut.pages()) {
      interrupt.throwIfAborted();
      await writer.add(flotillapb.CutPage.create({ cf, pairs }));
      written.pairs += pairs.length;
    }
    await writer.end();
    return written;
  } finally {
    display.close();
    await cut.close();
  }
}

/** After the cut was taken, so that the timestamp is later than everything in it. */
async function headerOf(
  connection: ClusterConnection,
  timeMs: number,
  signal: AbortSignal,
): Promise<flotillapb.BackupHeader> {
  const { safePointMs, timestampMs } = await (await connection.records()).time(signal);
  const { clusterId } = connection;
  return { format: backupFormat, id: randomBytes(16), clusterId, timeMs, timestampMs, safePointMs };
}

function sampleOf({ bytes, pairs }: Written, { approximateBytes }: ClusterCut, atMs: number) {
  const totalBytes = approximateBytes === 0 ? undefined : Math.max(approximateBytes, bytes);
  return { records: pairs, skipped: 0, waiting: 0, bytes, totalBytes, atMs };
}

/** Formats a byte count for display. */
export function sizeText(bytes: number): string {
  const units = ['bytes', 'KiB', 'MiB', 'GiB'];
  const unit = Math.min(units.length - 1, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${unit === 0 ? bytes : (bytes / 1024 ** unit).toFixed(1)} ${units[unit]}`;
}
