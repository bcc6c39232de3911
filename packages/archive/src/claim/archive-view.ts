import { type ArchiveFiles, isMissingPlace } from '../archive-files.ts';
import type { KnownArchive } from '../archive-record.ts';
import type { ChangeFileHeader } from '../format/file-content.ts';
import { baseSequenceOf } from '../format/file-names.ts';
import { lastReadable, tailLength, unlessDamaged } from '../read/last-file.ts';

/** What the standing of a database depends on. */
export interface ArchiveView {
  readonly url: string;
  /** Whether the target has answered that it has no file, or no such directory. */
  readonly isEmpty: boolean;
  /** The last file of changes that can be read, and the number of the last one at all. */
  readonly head: ChangeFileHeader | undefined;
  readonly last: number;
  /** Not looked for where the database has found its own last files. */
  readonly hasFullBackups: boolean | undefined;
  /** For a restored copy: whether the archive may have a write that came after the restore. */
  readonly hasChangedSinceCopy: boolean;
}

/**
 * Reads the end of an archive. `archives` are those that the database knows.
 *
 * @throws {BackupError} what the target fails with.
 */
export async function viewArchive(files: ArchiveFiles, archives: readonly KnownArchive[]): Promise<ArchiveView> {
  const { url } = files;
  const expected = archives.find((known) => known.url === url);
  const { hasFullBackups, sequences } = await tailOf(files, expected).catch((error: unknown) => {
    if (!isMissingPlace(error)) throw error;
    return { hasFullBackups: false, sequences: [] };
  });
  const head = await lastReadable(files, sequences);
  const copied = archives.find((known) => known.archiveId === head?.archiveId && known.formerClusterId !== undefined);
  return {
    url,
    isEmpty: sequences.length === 0 && hasFullBackups === false,
    head,
    last: sequences.at(-1) ?? 0,
    hasFullBackups,
    hasChangedSinceCopy: head !== undefined && copied !== undefined && (await hasChanged(files, copied, head)),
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

/** A file that tells of a close, or answers a knock, holds no change. Raw keys that no mark covers change with a full backup. */
async function hasChanged(files: ArchiveFiles, copied: KnownArchive, head: ChangeFileHeader): Promise<boolean> {
  if (head.id === copied.fileId) return false;
  const file = await unlessDamaged(files.readChanges(copied.sequence));
  if (file?.header.id !== copied.fileId) return true;
  const { chain, changeBytes, fullBackup } = file.header;
  const isMarked = file.blocks.at(-1)?.type === 'mark';
  const hasSameRawKeys = !head.hasRawKeys || head.mark.coversRawKeys === true || head.fullBackup === fullBackup;
  return !(isMarked && hasSameRawKeys && head.chain === chain && head.changeBytes === changeBytes);
}
