// Whether a database may write to an archive. Files of changes are numbered and written only if their name is free, so two writers can
// never both go on from the same file. What is left to decide is who may go on from the last one:
//
// - The database that wrote it. It has noted the file's id before sending the file, so a copy of its directory does not qualify.
// - A database that was restored from the archive, if that file was the last one then too, or if its writer has stopped in order since.
import type { Random } from '@flotilla/runtime';
import type { ArchiveFiles } from '../archive-files.ts';
import type { KnownArchive } from '../archive-record.ts';
import { BackupError } from '../backup-error.ts';
import type { ChangeFileHeader } from '../format/file-content.ts';
import { baseSequenceOf } from '../format/file-names.ts';
import { lastReadable, tailLength } from '../read/last-file.ts';
import type { Ledger } from './ledger.ts';

/** The right to write the next file. */
export interface Claim {
  /** As the ledger has it now. */
  readonly known: KnownArchive;
  /** The last file that can be read. */
  readonly head: ChangeFileHeader | undefined;
}

/** 16 hexadecimal digits. */
export function drawId(random: Random): string {
  const half = (): string =>
    random
      .integer(0, 2 ** 32)
      .toString(16)
      .padStart(8, '0');
  return half() + half();
}

/**
 * Looks at the archive, and notes in the ledger from where this database goes on. Without `mayBeginAnew`, an empty target is an error if the
 * database has written there before.
 *
 * @throws {BackupError} `archiveInUse`, or what the target fails with; {UnavailableError} of the ledger.
 */
export async function claimArchive(
  files: ArchiveFiles,
  ledger: Ledger,
  { mayBeginAnew, random }: { readonly mayBeginAnew: boolean; readonly random: Random },
): Promise<Claim> {
  const { url } = files;
  const { fullBackups, sequences } = await tailOf(files, ledger.archiveAt(url));
  const last = sequences.at(-1);
  const head = await lastReadable(files, sequences);
  const expected = ledger.archiveAt(url);
  let known: KnownArchive;
  if (head !== undefined) known = judge(ledger.archiveOf(head.archiveId), head, last as number, ledger.clusterId, url);
  else if (last !== undefined || fullBackups.length > 0) known = withoutHead(expected, last ?? 0, url);
  else if (expected?.sequence === 0) known = expected;
  else if (expected === undefined || mayBeginAnew) known = newArchive(url, random);
  else
    throw new BackupError(
      'archiveUnavailable',
      `${url} is empty, but the cluster has written its archive there; ${emptyAdvice}`,
    );
  await ledger.saveArchive(known);
  return { known, head };
}

const emptyAdvice = 'mount it on every node, or begin a new archive with flotilla archive start';

/** The last files of changes. The ledger or the latest full backup tells where to look, which saves listing them all. */
async function tailOf(files: ArchiveFiles, expected: KnownArchive | undefined) {
  if (expected !== undefined && expected.sequence > 0) {
    const sequences = await files.sequences(expected.sequence - tailLength);
    if (sequences.length > 0) return { sequences, fullBackups: [] };
  }
  const fullBackups = await files.fullBackups();
  const latest = fullBackups.at(-1);
  const sequences = latest === undefined ? [] : await files.sequences(baseSequenceOf(latest));
  return { sequences: sequences.length > 0 ? sequences : await files.sequences(), fullBackups };
}

function judge(
  known: KnownArchive | undefined,
  head: ChangeFileHeader,
  last: number,
  clusterId: number,
  url: string,
): KnownArchive {
  const isOwn = head.clusterId === clusterId;
  if (known === undefined || (!isOwn && head.clusterId !== known.formerClusterId)) {
    throw inUse(isOwn ? copyText(url) : `the archive ${url} belongs to another database`);
  }
  const atHead = { ...known, url, sequence: head.sequence, fileId: head.id, nextIds: [] };
  if (head.sequence === last) {
    if (head.id === known.fileId) return { ...known, url };
    if (known.nextIds.includes(head.id) || (!isOwn && head.isClosed && last > known.sequence)) return atHead;
  }
  // The last files were lost or damaged. Their numbers are not used again, so that readers see the loss.
  const mayBeLost = head.sequence < known.sequence || head.id === known.fileId;
  if (mayBeLost && last <= known.sequence + 1) return afterLoss(known, last, url);
  throw inUse(
    isOwn
      ? copyText(url)
      : `the archive ${url} is still written by the database that this one was restored from; close that one or stop its archive first`,
  );
}

function withoutHead(expected: KnownArchive | undefined, last: number, url: string): KnownArchive {
  if (expected !== undefined && last <= expected.sequence + 1) return afterLoss(expected, last, url);
  throw inUse(`${url} holds the remains of another database's archive`);
}

function afterLoss(known: KnownArchive, last: number, url: string): KnownArchive {
  const nextIds = last > known.sequence ? [] : known.nextIds;
  return { ...known, url, sequence: Math.max(known.sequence, last), nextIds, position: undefined };
}

function newArchive(url: string, random: Random): KnownArchive {
  return { archiveId: drawId(random), url, sequence: 0, fileId: '', nextIds: [] };
}

function copyText(url: string): string {
  return `the archive ${url} was written by another copy of this database, or is newer than this copy`;
}

function inUse(text: string): BackupError {
  return new BackupError(
    'archiveInUse',
    `${text}. Two databases never share an archive: choose another place, or restore from it`,
  );
}
