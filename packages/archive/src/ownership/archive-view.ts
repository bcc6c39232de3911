import { type ArchiveFiles, isMissingPlace } from '../archive-files.ts';
import type { KnownArchive } from '../archive-record.ts';
import type { ChangeFileHeader } from '../format/file-content.ts';
import { baseSequenceOf } from '../format/file-names.ts';
import { lastReadable, tailLength, unlessDamaged } from '../read/last-file.ts';

/** What the ownership state of a database depends on. */
export interface ArchiveView {
  readonly url: string;
  /** Whether the target has answered that it has no file, or no such directory. */
  readonly isEmpty: boolean;
  /** The last file of changes that can be read, and the number of the last one at all. */
  readonly tip: ChangeFileHeader | undefined;
  readonly last: number;
  /** Not looked for where the database has found its own last files. */
  readonly hasFullBackups: boolean | undefined;
  /** Absent unless the database knows the archive that the tip belongs to. */
  readonly divergence: Divergence | undefined;
}

/** How an archive has gone on since a database last wrote it, or was restored from it. */
export interface Divergence {
  /** Whether the archive may have a write that the database lacks. */
  readonly hasLaterWrites: boolean;
  /** The Unix time up to which the archive has the database's own writes, if that is known. */
  readonly sinceMs: number | undefined;
}

/** Each takes a request. Beyond so many, the archive counts as changed. */
const maxEmptyChains = 64;

/**
 * Reads the end of an archive. `archives` are those that the database knows.
 *
 * @throws {BackupError} what the target fails with.
 */
export async function viewArchive(files: ArchiveFiles, archives: readonly KnownArchive[]): Promise<ArchiveView> {
  const expected = archives.find((known) => known.url === files.url);
  const view = await viewOnce(files, archives, expected);
  const showsLoss = !view.isEmpty && (view.tip?.sequence !== view.last || view.last < (expected?.sequence ?? 0));
  // Files also look lost if their mount goes between two requests. A writer that believed it would leave a gap.
  return showsLoss ? viewOnce(files, archives, expected) : view;
}

async function viewOnce(
  files: ArchiveFiles,
  archives: readonly KnownArchive[],
  expected: KnownArchive | undefined,
): Promise<ArchiveView> {
  const { url } = files;
  const { hasFullBackups, sequences } = await tailOf(files, expected).catch((error: unknown) => {
    if (!isMissingPlace(error)) throw error;
    return { hasFullBackups: false, sequences: [] };
  });
  const tip = await lastReadable(files, sequences);
  const known = archives.find(({ archiveId }) => archiveId === tip?.archiveId);
  return {
    url,
    isEmpty: sequences.length === 0 && hasFullBackups === false,
    tip,
    last: sequences.at(-1) ?? 0,
    hasFullBackups,
    divergence: tip && known && (await divergenceOf(files, known, tip)),
  };
}

/** The last files of changes. The database or the latest full backup tells where to look, which saves listing them all. */
async function tailOf(
  files: ArchiveFiles,
  expected: KnownArchive | undefined,
): Promise<{ hasFullBackups: boolean | undefined; sequences: number[] }> {
  if (expected !== undefined && expected.sequence > 0) {
    const sequences = await files.sequences(expected.sequence - tailLength);
    if (sequences.length > 0) return { sequences, hasFullBackups: undefined };
  }
  const latest = (await files.fullBackups()).at(-1);
  const sequences = latest === undefined ? [] : await files.sequences(baseSequenceOf(latest));
  return {
    sequences: sequences.length > 0 ? sequences : await files.sequences(),
    hasFullBackups: latest !== undefined,
  };
}

/** Compares the tip with the last file that a database has written or was restored from. */
async function divergenceOf(files: ArchiveFiles, known: KnownArchive, tip: ChangeFileHeader): Promise<Divergence> {
  if (tip.id === known.fileId || known.nextIds.includes(tip.id)) {
    return { hasLaterWrites: false, sinceMs: known.position?.mark.timeMs };
  }
  const next = known.nextIds.length > 0 ? await unlessDamaged(files.readChanges(known.sequence + 1)) : undefined;
  const isNextOwn = next !== undefined && known.nextIds.includes(next.header.id);
  const own = isNextOwn ? next : await unlessDamaged(files.readChanges(known.sequence));
  if (own === undefined || !(isNextOwn || own.header.id === known.fileId)) {
    return { hasLaterWrites: true, sinceMs: known.position?.mark.timeMs };
  }
  const { chain, changeBytes, fullBackup, mark } = own.header;
  const last = await beforeEmptyChains(files, tip, chain);
  // A file that tells of an opening or a close, or answers a knock, holds no change.
  const isSame =
    last?.chain === chain &&
    last.changeBytes === changeBytes &&
    (tellsOfRawKeys(last) || last.fullBackup === fullBackup) &&
    own.blocks.at(-1)?.type === 'mark';
  return { hasLaterWrites: !isSame, sinceMs: Math.max(mark.timeMs, known.position?.mark.timeMs ?? 0) };
}

/** Goes back over the chains of databases that were restored from the latest state and have written nothing, as after a failed deploy. */
async function beforeEmptyChains(
  files: ArchiveFiles,
  tip: ChangeFileHeader,
  ownChain: number,
): Promise<ChangeFileHeader | undefined> {
  let last: ChangeFileHeader | undefined = tip;
  for (let count = 0; count < maxEmptyChains && last !== undefined && last.chain > ownChain; count += 1) {
    if (last.isFresh !== true || last.changeFiles > 0 || !tellsOfRawKeys(last)) break;
    last = (await unlessDamaged(files.readChanges(last.chain - 1)))?.header;
  }
  return last;
}

/** Raw keys that no mark covers change only with a full backup. */
function tellsOfRawKeys({ hasRawKeys, mark }: ChangeFileHeader): boolean {
  return !hasRawKeys || mark.coversRawKeys === true;
}
