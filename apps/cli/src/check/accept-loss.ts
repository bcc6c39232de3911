import { machineRange } from '@flotilla/coordination/machine';
import { dataRange, rangesOverlap } from '@flotilla/engine';
import { restartLogs } from '@flotilla/raftstore';
import { compareKeys } from '@flotilla/region';
import { endSchedulerHistory } from '@flotilla/scheduler';
import { dropSavedDeadRanges } from '@flotilla/transaction/store';
import type { CommandContext } from '../command-context.ts';
import { beginSuccessor, leapRevisions } from '../recover/successor.ts';
import type { Examination } from './examine.ts';
import type { Doubt } from './finding.ts';
import { needsNewCluster } from './remedy.ts';
import { markedDatabases, replaceDirectory } from './replace-directory.ts';
import { salvage, timeAfterCommits } from './salvage.ts';

/** A directory whose damaged parts were given up. */
export interface Acceptance {
  /** The folder with the files as they were. */
  readonly originals: string;
  /** Whether the store and its scheduler were made anew around the data. */
  readonly isNewCluster: boolean;
  readonly doubts: readonly Doubt[];
  /** Whether watches of collections may miss the loss, because the scheduler runs elsewhere and keeps its safe point. */
  readonly keepsHistory: boolean;
}

/**
 * Repairs the private copy, and then puts it in the place of the directory's databases. Until then the directory is as it was.
 *
 * @throws {CommandError} when the repaired copy would not start.
 */
export async function acceptLoss(context: CommandContext, examination: Examination): Promise<Acceptance> {
  const { copy, hasLog, replicas, scheduler } = examination;
  const isNewCluster = needsNewCluster(examination);
  const { doubts, regions } = await salvage(context, examination, isNewCluster ? 'committed' : 'durable');
  if (isNewCluster || !hasLog) await copy.discard('log');
  const { kvEngine, raftEngine } = await markedDatabases(examination);
  const timestampMs = await timeAfterCommits(context, examination, scheduler);
  // Coordination would give the revisions of lost writes out again, and with them their fencing tokens.
  if (doubts.some(concernsCoordination)) {
    const hasMachine = regions.some(({ startKey }) => compareKeys(startKey, machineRange.start) === 0);
    await leapRevisions(kvEngine, timestampMs, hasMachine);
  }
  const ident = isNewCluster ? await beginCluster(context, examination, timestampMs) : examination.ident;
  if (!isNewCluster && !hasLog) await restartLogs(kvEngine, raftEngine, replicas);
  const mustEndHistory = !isNewCluster && doubts.length > 0;
  if (mustEndHistory) await dropSavedDeadRanges(kvEngine);
  const hasChangedScheduler = mustEndHistory && (await endHistory(context, examination, timestampMs));
  const originals = await replaceDirectory(context, examination, { ident, isNewCluster, hasChangedScheduler });
  return { originals, isNewCluster, doubts, keepsHistory: mustEndHistory && !hasChangedScheduler };
}

function concernsCoordination({ keys }: Doubt): boolean {
  return keys === 'any' || rangesOverlap(keys, dataRange('default', machineRange.start, machineRange.end));
}

/** Has watches begin anew, since they may have seen writes that are given up. Returns false where the scheduler is not this directory's alone. */
async function endHistory(context: CommandContext, examination: Examination, timestampMs: number): Promise<boolean> {
  const { copy, scheduler } = examination;
  if (scheduler === undefined || scheduler.storeCount === 0 || scheduler.memberCount > 1) return false;
  await endSchedulerHistory(await copy.open('scheduler'), context.runtime, timestampMs);
  return true;
}

async function beginCluster(context: CommandContext, examination: Examination, timestampMs: number) {
  const { copy, directory, scheduler } = examination;
  await copy.discard('scheduler');
  const maxReplicas = directory.kind === 'embedded' ? 1 : scheduler?.maxPeerCount;
  return beginSuccessor({
    ...(await markedDatabases(examination)),
    schedulerEngine: await copy.open('scheduler'),
    timestampMs,
    gcSafePointMs: timestampMs,
    settings: maxReplicas === undefined ? [] : [{ key: 'maxReplicas', value: String(maxReplicas) }],
    runtime: context.runtime,
    signal: context.interrupt,
  });
}
