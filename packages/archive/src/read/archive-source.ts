import { createHash } from 'node:crypto';
import { join } from 'node:path';
import type { flotillapb } from '@flotilla/protocol';
import { formatDuration, formatTime } from '@flotilla/runtime';
import { lastTimestampAt, leadOf, physicalPartOf } from '@flotilla/txn-format';
import type { ArchiveFiles } from '../archive-files.ts';
import { archiveRecordKey, encodeRecord, type KnownArchive } from '../archive-record.ts';
import { isUrl } from '../archive-settings.ts';
import { BackupError } from '../backup-error.ts';
import { damagedFile } from '../format/envelope.ts';
import type { ChangeFile, Manifest } from '../format/file-content.ts';
import { baseSequenceOf, changeFileOf, partFileOf } from '../format/file-names.ts';
import { KeptFiles } from '../kept-files.ts';
import { type BackupFile, streamBackup } from '../restore/backup-file.ts';
import type { RestoreSource } from '../restore/restore-source.ts';
import { ArchiveCatalog } from './archive-catalog.ts';
import { isDamage } from './last-file.ts';
import { MomentRecords } from './moment-records.ts';
import { readAhead } from './read-ahead.ts';
import { planRestore, type RestorePlan } from './restore-plan.ts';

const partsAtOnce = 3;
/** Small files cost a request each and little memory, large ones the reverse. */
const smallFileBytes = 256 * 1024;
const filesAtOnce = { small: 32, large: 4 };

/** Which moment of an archive is wanted. */
export interface ArchiveQuery {
  /** A Unix time, or `Infinity` for the latest. */
  readonly atMs: number;
  /** The duration that the time was given as, if it was. */
  readonly agoMs?: number | undefined;
  /** The reader's own time, which shows that a later one is wrong. */
  readonly nowMs?: number | undefined;
}

/** An archive at some moment, as the records of a backup. A number stands for `{ atMs }`. @throws {BackupError} */
export async function openArchiveAt(catalog: ArchiveCatalog, wanted: number | ArchiveQuery): Promise<RestoreSource> {
  const query: ArchiveQuery = typeof wanted === 'number' ? { atMs: wanted } : wanted;
  while (true) {
    const plan = await planRestore(catalog, query.atMs, query.nowMs ?? Number.POSITIVE_INFINITY);
    const full = await catalog.noting(openFullBackup(catalog.files, plan.manifest, 1));
    if (full !== undefined) return sourceOf(catalog, query, plan, full.header);
  }
}

/** A full backup's parts, as the backup that they were cut from. */
export function openFullBackup(
  files: ArchiveFiles,
  { name, parts }: Manifest,
  width = partsAtOnce,
): Promise<BackupFile> {
  const chunks = readAhead(parts, width, (part) => files.read(partFileOf(name, part)));
  return streamBackup(`the full backup ${name} of ${files.url}`, chunks);
}

function sourceOf(
  catalog: ArchiveCatalog,
  query: ArchiveQuery,
  plan: RestorePlan,
  ofFull: flotillapb.BackupHeader,
): RestoreSource {
  const { last, manifest, timeMs, upTo } = plan;
  const leadMs = Math.max(leadOf({ timestamp: upTo, timeMs }), leadOf((catalog.head ?? last).mark));
  const isLatest = query.atMs === Number.POSITIVE_INFINITY;
  const asked = isLatest ? 'latest' : query.agoMs === undefined ? formatTime(query.atMs) : formatDuration(query.agoMs);
  const choice = {
    asked,
    atMs: isLatest ? undefined : query.atMs,
    lastSequence: catalog.lastSequence,
    fullBackup: manifest.name,
  };
  const known = successorOf(catalog, plan, isLatest);
  return {
    header: {
      ...ofFull,
      // A restore that was stopped goes on only with the same records.
      id: createHash('sha256').update(`${manifest.name} ${timeMs}`).digest().subarray(0, 16),
      timeMs,
      timestampMs: physicalPartOf(lastTimestampAt(timeMs, leadMs)) + 1,
    },
    bytes: manifest.bytes + last.changeBytes - manifest.base.changeBytes,
    isArchive: true,
    notes: notesOf(plan),
    archive: {
      choice,
      known,
      fullBackupMs: manifest.from.timeMs,
      keepFilesIn(directory) {
        if (isUrl(catalog.files.url)) catalog.files.kept = new KeptFiles(join(directory, known.archiveId));
      },
      async chosenBefore({ atMs = Number.POSITIVE_INFINITY, fullBackup, lastSequence }) {
        const earlier = await ArchiveCatalog.read(catalog.files);
        await earlier.endAt(lastSequence, fullBackup);
        return openArchiveAt(earlier, { ...query, atMs });
      },
    },
    pages: () => pagesOf(catalog, plan, known),
    async alternativeAfter(error) {
      if (!isDamage(error) || catalog.damage.has(error.file)) throw error;
      catalog.damage.set(error.file, error);
      return openArchiveAt(catalog, query);
    },
    close: async () => {},
  };
}

function notesOf({ doubt, last, lastMark, leavesChangesOut, manifest, timeMs }: RestorePlan): string[] {
  const notes = doubt === undefined ? [] : [doubt];
  if (lastMark.coversRawKeys !== true && (manifest.rawDigest !== '' || last.hasRawKeys)) {
    notes.push(
      `raw keys may lack the changes since the full backup of ${formatTime(manifest.from.timeMs)}, because the database ran a release before 0.7`,
    );
  }
  if (leavesChangesOut) {
    notes.push(
      `the writes after ${formatTime(timeMs)} are lost, since the archive has a gap there and its next full backup was not completed`,
    );
  }
  return notes;
}

async function* pagesOf(
  catalog: ArchiveCatalog,
  plan: RestorePlan,
  known: KnownArchive,
): ReturnType<BackupFile['pages']> {
  const { last, manifest } = plan;
  const records = new MomentRecords(plan);
  let offset = 0;
  for await (const { blocks, header } of changesBackwards(catalog.files, plan)) {
    for (const block of blocks.toReversed()) records.takeBlock(block);
    offset = Math.min(last.changeBytes - header.changeBytes, last.changeBytes - manifest.base.changeBytes);
    for (const page of records.takePages(false)) yield { page, offset };
  }
  records.add('default', archiveRecordKey, encodeRecord({ clusterId: known.formerClusterId ?? 0, archives: [known] }));
  offset = last.changeBytes - manifest.base.changeBytes;
  for (const page of records.takePages(true)) yield { page, offset };
  const full = await openFullBackup(catalog.files, manifest);
  for await (const read of full.pages()) {
    const page = records.filter(read.page);
    if (page.pairs.length > 0) yield { page, offset: offset + read.offset };
  }
}

async function* changesBackwards(files: ArchiveFiles, { last, manifest }: RestorePlan): AsyncGenerator<ChangeFile> {
  const count = last.sequence - baseSequenceOf(manifest.name) + 1;
  const isSmall = (last.changeBytes - manifest.base.changeBytes) / count < smallFileBytes;
  const read = (back: number) => files.readChanges(last.sequence - back);
  let expectedId = last.id;
  for await (const file of readAhead(count, isSmall ? filesAtOnce.small : filesAtOnce.large, read)) {
    const { id, previousId, sequence } = file.header;
    if (id !== expectedId)
      throw damagedFile(
        { name: changeFileOf(sequence), url: files.url },
        'it is not the file that the next one follows',
      );
    expectedId = previousId;
    yield file;
  }
}

/** What the restored database knows of the archive. */
function successorOf(
  { files, head: tip, lastSequence }: ArchiveCatalog,
  { last }: RestorePlan,
  isLatest: boolean,
): KnownArchive {
  const { archiveId, clusterId, id } = tip ?? last;
  if (archiveId !== last.archiveId || !/^[0-9a-f]+$/.test(archiveId))
    throw new BackupError('backupDamaged', 'the files of two archives lie in one place');
  const copyOf = isLatest ? 'latest' : 'moment';
  return {
    archiveId,
    url: files.url,
    sequence: lastSequence,
    fileId: id,
    nextIds: [],
    formerClusterId: clusterId,
    copyOf,
  };
}
