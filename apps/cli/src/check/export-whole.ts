import { randomBytes } from 'node:crypto';
import { type BackupSize, backupFormat, writeBackup } from '@flotilla/client';
import { dataRange, type KeyValue, type StoredFamily, servedFormatOf, storedFamilies, userKey } from '@flotilla/engine';
import { flotillapb, type metapb } from '@flotilla/protocol';
import { RegionTree } from '@flotilla/region';
import type { SchedulerDataSummary } from '@flotilla/scheduler';
import { versionFieldsOf } from '@flotilla/scheduler-client';
import { toBackupLayout } from '@flotilla/transaction/store';
import { backupTarget } from '../backup/backup-output.ts';
import { type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { withProgress } from './check-progress.ts';
import type { Examination } from './examine.ts';
import type { Doubt } from './finding.ts';
import { readMembersFile } from './members-file.ts';
import { readPairs } from './read-pairs.ts';
import { salvage, timeAfterCommits } from './salvage.ts';

/** A backup that was made from a directory. */
export interface Export {
  readonly file: string;
  readonly pairs: number;
  readonly bytes: number;
  readonly doubts: readonly Doubt[];
}

/** Bytes of keys and values with which a page is full. */
const pageBytes = 1024 * 1024;
const noKey = new Uint8Array(0);

/** Writes all that is whole in a directory to a backup. @throws {CommandError} when the directory has no data that can be read. */
export async function exportWhole(context: CommandContext, examination: Examination, file: string): Promise<Export> {
  const { directory, hasData, scheduler } = examination;
  if (!hasData) {
    const code = examination.has('kv') ? exitCode.badData : exitCode.usage;
    throw new CommandError(`nothing was exported: ${directory.path} has no kv database that can be read`, code);
  }
  const { doubts, regions } = await salvage(context, examination, 'committed');
  const isOwned = ownershipTest(examination, regions);
  return { file, ...(await exportCopy(context, examination, { file, isOwned, scheduler })), doubts };
}

/** Writes the data of a directory's private copy as a backup, with what `scheduler` knows of their cluster. */
export async function exportCopy(
  context: CommandContext,
  examination: Examination,
  {
    file,
    isOwned,
    scheduler,
  }: {
    readonly file: string;
    readonly isOwned: (key: Uint8Array) => boolean;
    readonly scheduler: SchedulerDataSummary | undefined;
  },
): Promise<BackupSize> {
  const { copy, directory, ident } = examination;
  const aheadMs = Math.floor(context.runtime.clock.wallMs()) + (await readMembersFile(directory)).timestampLeadMs;
  const timestampMs = Math.max(await timeAfterCommits(context, examination, scheduler), aheadMs);
  const kv = await copy.open('kv');
  // The one replica of `open()` is no wish of an operator.
  const wishes = directory.kind === 'embedded' ? undefined : scheduler;
  const header = flotillapb.BackupHeader.create({
    format: backupFormat,
    id: randomBytes(16),
    clusterId: ident?.clusterId ?? 0,
    clusterVersion: versionFieldsOf(servedFormatOf(directory.marker)).readyVersion,
    formerClusterIds: scheduler?.ancestry?.formerClusterIds ?? [],
    timeMs: Math.floor(context.runtime.clock.wallMs()),
    timestampMs,
    // Without the scheduler's word, any old version may have been collected.
    safePointMs: scheduler?.clusterId === undefined ? timestampMs : scheduler.gcSafePointMs,
    leadHistory: { stretches: scheduler?.leadHistory ?? [] },
    settings: wishes?.settings ?? [],
    schedulers: wishes?.schedulers ?? [],
  });
  const target = await backupTarget(context, file);
  return withProgress(context, 'exporting', (onProgress) => {
    const pages = async function* () {
      for (const family of [...storedFamilies].sort()) {
        const stored = readPairs(kv, dataRange(family, noKey, noKey), context.interrupt, onProgress);
        for await (const page of inPages(stored, family, isOwned)) {
          const { family: cf, pairs } = toBackupLayout({ family, pairs: page });
          if (pairs.length > 0) yield flotillapb.CutPage.create({ cf, pairs });
        }
      }
    };
    return target.fill((write) => writeBackup(write, { header, pages: pages() }));
  });
}

/** Data outside a store's regions are left over from replicas that have moved away, unless the records of regions were lost. */
function ownershipTest(examination: Examination, regions: readonly metapb.Region[]): (key: Uint8Array) => boolean {
  if (examination.areRecordsDoubtful) return () => true;
  const tree = new RegionTree<{ readonly region: metapb.Region }>();
  for (const region of regions) tree.replace({ region });
  return (key) => tree.find(key) !== undefined;
}

async function* inPages(
  stored: AsyncIterable<readonly KeyValue[]>,
  family: StoredFamily,
  isOwned: (key: Uint8Array) => boolean,
): AsyncGenerator<KeyValue[]> {
  let page: KeyValue[] = [];
  let bytes = 0;
  for await (const pairs of stored) {
    for (const { key: storedKey, value } of pairs) {
      const key = userKey(family, storedKey);
      if (!isOwned(key)) continue;
      page.push({ key, value });
      bytes += key.length + value.length;
      if (bytes < pageBytes) continue;
      yield page;
      page = [];
      bytes = 0;
    }
  }
  if (page.length > 0) yield page;
}
