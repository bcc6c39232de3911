import { restoreMarkKey } from '@flotilla/client';
import { RevisionLeap } from '@flotilla/coordination/machine';
import type { flotillapb, raft_serverpb } from '@flotilla/protocol';
import { runBounded } from '@flotilla/runtime';
import { type BackupFile, openBackup, streamBackup } from '../backup/backup-file.ts';
import { type ClusterRecords, isMachineRecord } from '../backup/cluster-records.ts';
import { applySettings } from '../backup/scheduler-settings.ts';
import { Succession } from '../backup/succession.ts';
import type { ClusterConnection } from '../cluster-connection.ts';
import { pairPages } from '../collection/pair-pages.ts';
import { type Command, type CommandContext, CommandError, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { grouped, shortDuration, sizeText } from '../load/progress.ts';
import { ProgressDisplay } from '../load/progress-display.ts';

/** Arguments of `restore`. */
export interface RestoreArguments {
  /** A file, a pipe, or `-` for standard input. */
  readonly file: string;
  /** Reads the file and connects to nothing. */
  readonly check?: boolean | undefined;
}

/** Pages that are written at once. */
const pagesAtOnce = 4;
/** The records that the coordination machine gets in one command. */
const machinePage = { fullBytes: 512 * 1024, maxPairs: Number.POSITIVE_INFINITY };

/**
 * `restore FILE`: brings a backup into a new cluster. Nothing is written before the whole file was found to be as it was written. A pipe
 * can be read only once, so its pages are written as they come. Run again after a stop, it goes on.
 */
export const restore: Command<RestoreArguments> = async (context, { check, file: path }) => {
  const { interrupt, options, runtime, terminal } = context;
  const beganMs = runtime.clock.monotonicMs();
  const isInput = path === '-' || path === '/dev/stdin';
  if (isInput && terminal.isInputTty) throw new CommandError('a backup is not read from a terminal', exitCode.usage);
  const file = await (isInput ? streamBackup('standard input', terminal.input) : openBackup(path));
  try {
    const isReadTwice = file.bytes !== undefined;
    const found = new Contents();
    if (check === true || isReadTwice) await readPages(context, file, async (page, offset) => found.see(page, offset));
    if (check !== true) {
      await withConnection(context, (connection) => restoreInto(context, connection, file, found, isReadTwice));
    }
    const takenAt = new Date(file.header.timeMs).toISOString();
    const bytes = file.bytes ?? found.bytes;
    const what = `${grouped(found.pairs)} records, ${sizeText(bytes)}, of ${takenAt}`;
    const seconds = (runtime.clock.monotonicMs() - beganMs) / 1_000;
    const done = check === true ? 'the backup is whole' : 'restored';
    if (options.json) {
      await terminal.write(`${JSON.stringify({ done, pairs: found.pairs, bytes, takenAt, seconds })}\n`);
    } else terminal.writeError(`${done}: ${what}, in ${shortDuration(seconds)}\n`);
    return exitCode.ok;
  } catch (error) {
    if (!interrupt.aborted) throw error;
    const message = 'stopped; run the same command again to go on, and do not use the cluster before';
    throw new CommandError(message, exitCode.interrupted, { cause: error });
  } finally {
    await file.close();
  }
};

/** What the pages of a backup have shown so far. */
class Contents {
  readonly leap = new RevisionLeap();
  pairs = 0;
  bytes = 0;
  hasMachine = false;

  /** @throws {CommandError} for a backup that an earlier version has made of a half-restored cluster. */
  see({ cf, pairs }: flotillapb.CutPage, offset: number): void {
    this.pairs += pairs.length;
    this.bytes = offset;
    for (const pair of cf === 'default' ? pairs : []) {
      if (restoreMarkKey.equals(pair.key)) {
        throw new CommandError('the backup is not whole: it was taken while a restore was under way', exitCode.badData);
      }
      if (!isMachineRecord(pair.key)) continue;
      this.hasMachine = true;
      this.leap.see(pair);
    }
  }
}

async function restoreInto(
  context: CommandContext,
  connection: ClusterConnection,
  file: BackupFile,
  found: Contents,
  isSeen: boolean,
): Promise<void> {
  const { interrupt: signal, runtime, terminal } = context;
  const { header } = file;
  const { id: backupId } = header;
  const [records, operators] = [await connection.records(), await connection.operators(signal)];
  const isBegun = await begin(context, records, backupId);
  const succession = new Succession({ header, operators, records, clock: runtime.clock, signal });
  const machine = await records.restoreMachine({ backupId }, signal);
  const checkMachine = (): void => {
    if (machine !== 'notNew' && !(machine === 'absent' && found.hasMachine)) return;
    const lack = 'the backup has locks, services or configuration, and the cluster runs without coordination';
    throw new CommandError(machine === 'notNew' ? notNew : lack, exitCode.notDone, { hint: newClusterHint });
  };
  try {
    checkMachine();
    await succession.begin();
  } catch (error) {
    if (!isBegun && machine !== 'taken') await records.removeMark(signal);
    throw error;
  }
  const changed = await applySettings(operators, header, signal);
  if (changed.length > 0) terminal.writeError(`the scheduler has the settings of the backup: ${changed.join(', ')}\n`);
  await records.endHistory(signal);
  await readPages(context, file, async (page, offset) => {
    if (!isSeen) found.see(page, offset);
    checkMachine();
    // Complete: the last attempt was stopped just before its end.
    if (machine !== 'complete') await writePage(records, header, page, signal);
  });
  if (machine === 'taken') {
    await records.restoreMachine(
      { backupId, isLast: true, records: [found.leap.record(succession.timestampMs)] },
      signal,
    );
  }
  await succession.complete();
  await records.removeMark(signal);
}

const notNew = 'the cluster holds data already, and a backup is restored into a new one';
const newClusterHint = 'start nodes and a scheduler with empty directories';

/** Notes that the restore is under way, in an empty cluster; whether it was already. */
async function begin({ interrupt, terminal }: CommandContext, records: ClusterRecords, backupId: Uint8Array) {
  const mark = await records.mark(interrupt);
  if (mark !== undefined && Buffer.compare(mark, backupId) !== 0) {
    const text = 'the restore of another backup was begun in this cluster and has not ended';
    throw new CommandError(text, exitCode.notDone, { hint: newClusterHint });
  }
  if (mark !== undefined) {
    terminal.writeError('going on with the restore that was begun\n');
    return true;
  }
  if (!(await records.isEmpty(interrupt))) throw new CommandError(notNew, exitCode.notDone, { hint: newClusterHint });
  await records.setMark(backupId, interrupt);
  return false;
}

/** Hands the pages to `take`, a few at a time, and shows how much of the file is done. */
async function readPages(
  context: CommandContext,
  file: BackupFile,
  take: (page: flotillapb.CutPage, offset: number) => Promise<void>,
): Promise<void> {
  const done = { records: 0, bytes: 0, totalBytes: file.bytes };
  using _display = new ProgressDisplay(context, () => done);
  await runBounded(file.pages(), pagesAtOnce, async ({ offset, page }) => {
    context.interrupt.throwIfAborted();
    await take(page, offset);
    done.records += page.pairs.length;
    done.bytes = Math.max(done.bytes, offset);
  });
}

async function writePage(
  records: ClusterRecords,
  { id: backupId }: flotillapb.BackupHeader,
  { cf, pairs }: flotillapb.CutPage,
  signal: AbortSignal,
): Promise<void> {
  const isOfMachine = ({ key }: raft_serverpb.KeyValue): boolean => cf === 'default' && isMachineRecord(key);
  const others = pairs.filter((pair) => !isOfMachine(pair));
  if (others.length > 0) await records.put(cf, others, signal);
  for await (const some of pairPages(pairs.filter(isOfMachine), machinePage)) {
    await records.restoreMachine({ backupId, records: [...some] }, signal);
  }
}
