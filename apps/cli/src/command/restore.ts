import type { flotillapb, raft_serverpb } from '@flotilla/protocol';
import { type BackupFile, openBackup } from '../backup/backup-file.ts';
import { type ClusterRecords, isMachineRecord } from '../backup/cluster-records.ts';
import { type Command, type CommandContext, CommandError, withConnection } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { grouped, shortDuration } from '../load/progress.ts';
import { ProgressDisplay } from '../load/progress-display.ts';
import { sizeText } from './backup.ts';

/** Arguments of `restore`. */
export interface RestoreArguments {
  readonly file: string;
  /** Reads the file and connects to nothing. */
  readonly check?: boolean | undefined;
}

type Records = readonly raft_serverpb.KeyValue[];

/** Pages that are written at once. */
const pagesAtOnce = 4;
/** Bytes of records that the coordination machine gets in one command, about. */
const machineBytes = 512 * 1024;

/**
 * `restore FILE`: brings a backup into a new cluster. Nothing is written before the whole file was found to be as it was written. Run
 * again after a stop, it goes on.
 */
export const restore: Command<RestoreArguments> = async (context, { check, file: path }) => {
  const { interrupt, options, runtime, terminal } = context;
  const beganMs = runtime.clock.monotonicMs();
  const file = await openBackup(path);
  try {
    const found = await readThrough(context, file);
    const takenAt = new Date(file.header.timeMs).toISOString();
    const what = `${grouped(found.pairs)} records, ${sizeText(file.bytes)}, of ${takenAt}`;
    if (check !== true) {
      await withConnection(context, async (connection) =>
        restoreInto(context, await connection.records(), file, found),
      );
    }
    const seconds = (runtime.clock.monotonicMs() - beganMs) / 1_000;
    const done = check === true ? 'the backup is whole' : 'restored';
    if (options.json) {
      await terminal.write(`${JSON.stringify({ done, pairs: found.pairs, bytes: file.bytes, takenAt, seconds })}\n`);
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

/** A summary of a backup, available once the whole file has been verified. */
interface Contents {
  readonly pairs: number;
  readonly hasMachine: boolean;
}

async function readThrough(context: CommandContext, file: BackupFile): Promise<Contents> {
  let pairs = 0;
  let hasMachine = false;
  await withProgress(context, file, async (onRead) => {
    for await (const { offset, page } of file.pages()) {
      context.interrupt.throwIfAborted();
      pairs += page.pairs.length;
      hasMachine ||= page.cf === 'default' && page.pairs.some(({ key }) => isMachineRecord(key));
      onRead(page.pairs.length, offset);
    }
  });
  return { pairs, hasMachine };
}

async function restoreInto(
  context: CommandContext,
  records: ClusterRecords,
  file: BackupFile,
  { hasMachine }: Contents,
): Promise<void> {
  const { interrupt: signal } = context;
  const { id: backupId, safePointMs, timestampMs } = file.header;
  await checkTime(records, timestampMs, signal);
  const isBegun = await begin(context, records, backupId);
  const machine = await records.restoreMachine({ backupId }, signal);
  if (machine === 'notNew' || (machine === 'absent' && hasMachine)) {
    if (!isBegun) await records.removeMark(signal);
    const lack = 'the backup has locks, services or configuration, and the cluster runs without coordination';
    throw new CommandError(machine === 'notNew' ? notNew : lack, exitCode.notDone, { hint: newClusterHint });
  }
  // Complete: the last attempt was stopped after its last step but one.
  if (machine !== 'complete') {
    await records.raiseSafePoint(safePointMs, signal);
    await withProgress(context, file, (onRead) => writePages(records, file, onRead, signal));
    if (machine === 'taken') await records.restoreMachine({ backupId, isLast: true }, signal);
  }
  await records.removeMark(signal);
}

const notNew = 'the cluster holds data already, and a backup is restored into a new one';
const newClusterHint = 'start nodes and a scheduler with empty directories';

/** Transactions of the new cluster have to come after those of the backup. */
async function checkTime(records: ClusterRecords, backupMs: number, signal: AbortSignal): Promise<void> {
  const behindMs = backupMs - (await records.time(signal)).timestampMs;
  if (behindMs < 0) return;
  const text = `the scheduler's clock is ${shortDuration(behindMs / 1_000)} behind the backup`;
  throw new CommandError(text, exitCode.notDone, { hint: 'set the clock of its machine, and restart the scheduler' });
}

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

async function writePages(
  records: ClusterRecords,
  file: BackupFile,
  onRead: (pairs: number, offset: number) => void,
  signal: AbortSignal,
): Promise<void> {
  const underWay = new Set<Promise<void>>();
  try {
    for await (const { offset, page } of file.pages()) {
      signal.throwIfAborted();
      const writing = writePage(records, file.header, page, signal).then(() => {
        underWay.delete(writing);
        onRead(page.pairs.length, offset);
      });
      underWay.add(writing);
      // Whoever waits for it hears of its failure.
      writing.catch(() => {});
      if (underWay.size >= pagesAtOnce) await Promise.race(underWay);
    }
  } finally {
    await Promise.allSettled(underWay);
  }
  await Promise.all(underWay);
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
  for (const some of inPieces(pairs.filter(isOfMachine))) {
    await records.restoreMachine({ backupId, records: [...some] }, signal);
  }
}

function* inPieces(pairs: Records): Generator<Records> {
  let first = 0;
  let bytes = 0;
  for (const [position, { key, value }] of pairs.entries()) {
    bytes += key.length + value.length;
    if (bytes < machineBytes) continue;
    yield pairs.slice(first, position + 1);
    first = position + 1;
    bytes = 0;
  }
  if (first < pairs.length) yield pairs.slice(first);
}

/** Shows how much of the file is done. */
async function withProgress(
  { runtime, terminal }: CommandContext,
  { bytes: totalBytes }: BackupFile,
  work: (onRead: (pairs: number, offset: number) => void) => Promise<void>,
): Promise<void> {
  let records = 0;
  let bytes = 0;
  const sample = () => ({ records, skipped: 0, waiting: 0, bytes, totalBytes, atMs: runtime.clock.monotonicMs() });
  const display = new ProgressDisplay(terminal, runtime.timers, sample);
  try {
    await work((pairs, offset) => {
      records += pairs;
      bytes = Math.max(bytes, offset);
    });
  } finally {
    display.close();
  }
}
