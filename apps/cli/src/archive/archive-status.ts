import type { flotillapb } from '@flotilla/protocol';
import { formatDuration } from '@flotilla/runtime';

/** An archive that is further behind than this is a problem, even if nothing fails. */
const maxLagMs = 30_000;

/** An archive's status for `--json`. */
export function archiveJson({ fullBackupMs, ...status }: flotillapb.ArchiveStatus): object {
  const fullBackupAt = fullBackupMs === 0 ? null : new Date(fullBackupMs).toISOString();
  return { ...status, fullBackupAt, problem: status.problem === '' ? null : status.problem };
}

/** An archive's status in one line. */
export function archiveLine(status: flotillapb.ArchiveStatus): string {
  const { fullBackupMs, isBackingUp, isEncrypted, keepMs, lagMs, storeId, url } = status;
  const facts = [
    `lag ${(lagMs / 1_000).toFixed(1)} s`,
    `keeps ${formatDuration(keepMs)}`,
    isEncrypted ? 'encrypted' : [],
    fullBackupMs === 0 ? [] : `full backup of ${new Date(fullBackupMs).toISOString()}`,
    isBackingUp ? 'a full backup is under way' : [],
    storeId === 0 ? [] : `written by store ${storeId}`,
  ];
  return `archive ${url}: ${facts.flat().join(', ')}\n`;
}

/** What is wrong with an archive, as sentences. */
export function archiveProblemsOf({
  fullBackupMs,
  isBackingUp,
  lagMs,
  problem,
  url,
}: flotillapb.ArchiveStatus): string[] {
  const behind = `The archive ${url} is ${formatDuration(1_000 * Math.round(lagMs / 1_000))} behind`;
  if (problem !== '') return [`${behind}: ${problem}.`];
  const isFirstBackup = isBackingUp && fullBackupMs === 0;
  return lagMs > maxLagMs && !isFirstBackup ? [`${behind}. Its target may be slower than the writes.`] : [];
}
