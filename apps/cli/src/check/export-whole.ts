import { randomBytes } from 'node:crypto';
import { type ColumnFamily, columnFamilies, dataRange, type KeyValue, userKey } from '@flotilla/engine';
import { flotillapb, type metapb } from '@flotilla/protocol';
import { RegionTree } from '@flotilla/region';
import { BackupWriter, backupFormat } from '../backup/backup-file.ts';
import { type CommandContext, CommandError } from '../command-context.ts';
import { exitCode } from '../exit-code.ts';
import { writeWholeFile } from '../whole-file.ts';
import { withProgress } from './check-progress.ts';
import type { Examination } from './examine.ts';
import type { Doubt } from './finding.ts';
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
  const { copy, directory, hasData, ident, scheduler } = examination;
  if (!hasData) {
    const code = examination.has('kv') ? exitCode.badData : exitCode.usage;
    throw new CommandError(`nothing was exported: ${directory.path} has no kv database that can be read`, code);
  }
  const { doubts, regions } = await salvage(context, examination, 'committed');
  const isOwned = ownershipTest(examination, regions);
  const timestampMs = await timeAfterCommits(context, examination);
  const kv = await copy.open('kv');
  const written = { pairs: 0, bytes: 0 };
  await writeWholeFile(file, async (write) => {
    const writer = new BackupWriter(async (chunk) => {
      await write(chunk);
      written.bytes += chunk.length;
    });
    await writer.begin({
      format: backupFormat,
      id: randomBytes(16),
      clusterId: ident?.clusterId ?? 0,
      timeMs: Math.floor(context.runtime.clock.wallMs()),
      timestampMs,
      // Without the scheduler's word, any old version may have been collected.
      safePointMs: scheduler?.clusterId === undefined ? timestampMs : scheduler.gcSafePointMs,
    });
    await withProgress(context, 'exporting', async (onProgress) => {
      for (const cf of [...columnFamilies].sort()) {
        const stored = readPairs(kv, dataRange(cf, noKey, noKey), context.interrupt, onProgress);
        for await (const pairs of inPages(stored, cf, isOwned)) {
          await writer.add(flotillapb.CutPage.create({ cf, pairs }));
          written.pairs += pairs.length;
        }
      }
    });
    await writer.end();
  });
  return { file, ...written, doubts };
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
  family: ColumnFamily,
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
