import { flotillapb } from '@flotilla/protocol';
import { formatDuration } from '@flotilla/runtime';

const { DatabaseFails, NotTheWriter, RetentionFails, TargetFails } = flotillapb.ArchiveTrouble;
const troubleNames = new Map<flotillapb.ArchiveTrouble | undefined, string>([
  [TargetFails, 'targetFails'],
  [DatabaseFails, 'databaseFails'],
  [RetentionFails, 'retentionFails'],
  [NotTheWriter, 'notTheWriter'],
]);

const timeOf = (ms: number): string => new Date(ms).toISOString();

/** An archive's status for `--json`. */
export function archiveJson({ fullBackupMs, restorable = [], ...status }: flotillapb.ArchiveStatus): object {
  return {
    ...status,
    fullBackupAt: fullBackupMs === 0 ? null : timeOf(fullBackupMs),
    problem: status.problem === '' ? null : status.problem,
    trouble: troubleNames.get(status.trouble) ?? null,
    restorable: restorable.map(({ fromMs, toMs }) => ({ from: timeOf(fromMs), to: timeOf(toMs) })),
  };
}

/** A line for each period that the writer knows to be restorable. */
export function restorableLines({ restorable = [] }: flotillapb.ArchiveStatus): string {
  return restorable.map(({ fromMs, toMs }) => `can be restored from ${timeOf(fromMs)} to ${timeOf(toMs)}\n`).join('');
}

/** An archive's status in one line. */
export function archiveLine(status: flotillapb.ArchiveStatus): string {
  const { fullBackupMs, intervalMs = 0, isBackingUp, isEncrypted, keepMs, lagMs, storeId, url } = status;
  const facts = [
    `lag ${(lagMs / 1_000).toFixed(1)} s`,
    intervalMs > 1_000 ? `uploads every ${formatDuration(intervalMs)}` : [],
    keepMs === 0 ? [] : `keeps ${formatDuration(keepMs)}`,
    isEncrypted ? 'encrypted' : [],
    fullBackupMs === 0 ? [] : `full backup of ${timeOf(fullBackupMs)}`,
    isBackingUp ? 'a full backup is under way' : [],
    storeId === 0 ? [] : `written by store ${storeId}`,
  ];
  return `archive ${url}: ${facts.flat().join(', ')}\n`;
}
