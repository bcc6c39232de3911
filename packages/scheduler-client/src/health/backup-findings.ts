import { flotillapb } from '@flotilla/protocol';
import { formatDuration } from '@flotilla/runtime';
import type { AskedStore } from '../tolerance/raft-groups.ts';
import type { Finding } from './finding.ts';

/** What a cluster's stores say of its archive and of a restore. */
export interface BackupCondition {
  /** `undefined` while nobody knows: the store that leads the region with the archive's record does not answer, or does not say. */
  readonly archive: flotillapb.ArchiveStatus | 'none' | undefined;
  readonly isRestoring: boolean;
}

/** An archive may lag by its interval and this much more, which covers an election and a slow upload. */
const toleratedLagMs = 30_000;

/** Takes the answers from the stores that lead the regions in question. */
export function backupConditionOf(stores: readonly AskedStore[]): BackupCondition {
  const answers = stores.flatMap(({ status }) => status ?? []);
  // A writer that has just been deposed may not know it yet, and is further behind than its successor.
  const [archive] = answers.flatMap((answer) => answer.archive ?? []).sort((a, b) => a.lagMs - b.lagMs);
  return {
    archive: archive ?? (answers.some(({ hasNoArchive }) => hasNoArchive === true) ? 'none' : undefined),
    isRestoring: answers.some(({ isRestoring }) => isRestoring === true),
  };
}

/** The findings about a cluster's archive and about a restore. */
export function backupFindings({ archive, isRestoring }: BackupCondition): Finding[] {
  const ofArchive = typeof archive === 'object' ? archiveFindings(archive) : [];
  if (isRestoring) {
    const todo =
      'The cluster has only a part of its data, so keep programs away. Unless flotilla restore is still running, run the same command again, which resumes.';
    return [{ kind: 'restoreUnfinished', severity: 'trouble', what: 'A restore is unfinished', todo }, ...ofArchive];
  }
  if (archive !== 'none') return ofArchive;
  const advice = { todo: 'To start one:', command: 'flotilla archive start ARCHIVE' };
  return [{ kind: 'noArchive', severity: 'note', what: 'The cluster has no archive', ...advice }];
}

/** The findings about an archive. They need no cluster, so they also serve a database inside a program. */
export function archiveFindings(status: flotillapb.ArchiveStatus): Finding[] {
  const { fullBackupMs, intervalMs = 0, isBackingUp, lagMs, problem, trouble, url } = status;
  const { NotTheWriter, RetentionFails } = flotillapb.ArchiveTrouble;
  const cause = problem === '' ? '' : `The cause: ${problem.replace(/\.$/, '')}.`;
  if (trouble === NotTheWriter) {
    const what = `This database may not write the archive ${url}`;
    return [{ kind: 'archiveTaken', severity: 'trouble', what, todo: `New writes are not archived. ${cause}` }];
  }
  const findings: Finding[] = [];
  const isFailing = problem !== '' && trouble !== RetentionFails;
  if (!isFailing && isBackingUp && fullBackupMs === 0) {
    const what = `The archive ${url} waits for a full backup`;
    const todo = 'The present can be restored once that backup, which is under way, is complete.';
    findings.push({ kind: 'firstFullBackup', severity: 'note', what, todo });
  } else if (lagMs > intervalMs + toleratedLagMs) {
    const what = `The archive ${url} is ${formatDuration(1_000 * Math.round(lagMs / 1_000))} behind`;
    const todo = isFailing ? cause : 'Its target may be slower than the writes.';
    findings.push({ kind: 'archiveBehind', severity: 'trouble', what, todo });
  } else if (isFailing) {
    findings.push({ kind: 'archiveFailing', severity: 'warning', what: `The archive ${url} is failing`, todo: cause });
  }
  if (trouble === RetentionFails) {
    const what = `Old files of the archive ${url} cannot be removed`;
    const todo = `The archive grows beyond what it is to keep. ${cause}`;
    findings.push({ kind: 'archiveKeepsOldFiles', severity: 'warning', what, todo });
  }
  return findings;
}
