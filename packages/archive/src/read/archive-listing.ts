import { damagedFile } from '../format/envelope.ts';
import type { ChangeFileHeader, Manifest } from '../format/file-content.ts';
import { baseSequenceOf, changeFileOf, manifestFileOf, partFileOf } from '../format/file-names.ts';
import type { ArchiveCatalog } from './archive-catalog.ts';
import { erasOf, wholeArchive } from './clock-eras.ts';
import { readAhead } from './read-ahead.ts';

/** Every moment from one Unix time to another can be restored. */
export interface RestorableSpan {
  readonly fromMs: number;
  readonly toMs: number;
  /** What lies between the span before and this one. */
  readonly follows?: 'gap' | 'anotherDatabase' | 'clockStep' | undefined;
}

/** What can be restored from an archive. */
export interface ArchiveListing {
  /** In the order in which they were written, which is that of time unless a clock was set back. */
  readonly spans: readonly RestorableSpan[];
  readonly fullBackups: readonly { readonly timeMs: number; readonly bytes: number; readonly hasRawKeys: boolean }[];
  /** The time of the latest changes, if those follow no complete full backup yet. */
  readonly pendingMs: number | undefined;
  /** Each names a file that is missing or damaged. */
  readonly problems: readonly string[];
}

/** How much `verifyArchive` has read. */
export interface VerifyProgress {
  readonly files: number;
  readonly bytes: number;
}

const filesAtOnce = 8;
/** A longer run of missing files is told of in one line. */
const maxNamedInRun = 8;

/** Lists an archive by the names of its files, and reads only a few. @throws {BackupError} */
export async function listArchive(catalog: ArchiveCatalog): Promise<ArchiveListing> {
  const spans: RestorableSpan[] = [];
  const whole: Manifest[] = [];
  const problems = await findHoles(catalog);
  const eras = await erasOf(catalog);
  let covered: ChangeFileHeader | undefined;
  for (const manifest of catalog.manifests) {
    if ((await catalog.flawOf(manifest)) !== undefined) continue;
    whole.push(manifest);
    if (covered?.chain === manifest.chain && covered.sequence >= manifest.fromSequence) continue;
    const { last } = await catalog.reachOf(manifest, { era: wholeArchive, atMs: Number.POSITIVE_INFINITY });
    if (last === undefined) continue;
    const follows = covered && (covered.clusterId === last.clusterId ? 'gap' : 'anotherDatabase');
    covered = last;
    for (const era of eras.filter((one) => one.last >= manifest.fromSequence && one.first <= last.sequence)) {
      const toMs = era.last < last.sequence ? era.toMs : last.mark.timeMs;
      if (era.first > manifest.fromSequence) spans.push({ fromMs: era.fromMs, toMs, follows: 'clockStep' });
      else spans.push({ fromMs: manifest.from.timeMs, toMs, follows });
    }
  }
  const { head: tip } = catalog;
  const isPending = tip !== undefined && tip.chain !== covered?.chain && tip.fullBackup === undefined;
  return {
    spans,
    fullBackups: whole.map(({ bytes, from, rawDigest }) => ({
      timeMs: from.timeMs,
      bytes,
      hasRawKeys: rawDigest !== '',
    })),
    pendingMs: isPending ? tip.mark.timeMs : undefined,
    problems: [...[...catalog.damage.values()].map(({ message }) => message).sort(), ...problems],
  };
}

/** Reads and checks every file that some time needs, and lists the archive without those that are damaged. @throws {BackupError} */
export async function verifyArchive(
  catalog: ArchiveCatalog,
  onProgress: (progress: VerifyProgress) => void = () => {},
): Promise<ArchiveListing & VerifyProgress> {
  const { files, names } = catalog;
  const done = { files: catalog.manifests.length, bytes: 0 };
  const count = (bytes: number): void => {
    done.files += 1;
    done.bytes += bytes;
    onProgress({ ...done });
  };
  for (const { name, parts } of catalog.manifests) {
    const read = (part: number) => catalog.noting(files.read(partFileOf(name, part)));
    for await (const content of readAhead(parts, filesAtOnce, read)) count(content?.length ?? 0);
  }
  const begun = await files.begunBackups();
  const sequences = await catalog.sequencesFrom(1);
  const read = (at: number) => catalog.noting(files.readChanges(sequences[at] as number));
  let before: ChangeFileHeader | undefined;
  for await (const file of readAhead(sequences.length, filesAtOnce, read)) {
    if (file === undefined) continue;
    const { chain, changeBytes, fullBackup, previousId, sequence } = file.header;
    const earlier = before?.sequence === sequence - 1 && before.chain === chain ? before : undefined;
    if (earlier !== undefined && earlier.id !== previousId) {
      const name = changeFileOf(earlier.sequence);
      catalog.damage.set(name, damagedFile({ name, url: files.url }, 'it is not the file that the next one follows'));
    }
    // Old files go with their manifest first, and their parts right after it.
    if (fullBackup !== undefined && begun.includes(fullBackup) && !names.includes(fullBackup)) {
      catalog.noteMissing(manifestFileOf(fullBackup));
    }
    count(changeBytes - (earlier?.changeBytes ?? changeBytes));
    before = file.header;
  }
  await forgetRemoved(catalog);
  return { ...(await listArchive(catalog)), ...done };
}

/** Notes the files of changes that are missing behind the base of the earliest full backup. Resolves with a line for each long run of them. */
async function findHoles(catalog: ArchiveCatalog): Promise<string[]> {
  const [earliest] = catalog.names;
  if (earliest === undefined) return [];
  const lines: string[] = [];
  let expected = baseSequenceOf(earliest);
  for (const sequence of await catalog.sequencesFrom(expected)) {
    const named = Math.min(sequence, expected + maxNamedInRun);
    for (; expected < named; expected += 1) catalog.noteMissing(changeFileOf(expected));
    if (expected < sequence) {
      lines.push(
        `${sequence - expected} further files are missing, up to ${catalog.files.url}/${changeFileOf(sequence - 1)}`,
      );
    }
    expected = sequence + 1;
  }
  return lines;
}

/** A writer may have removed old files while they were being read. That is no damage. */
async function forgetRemoved(catalog: ArchiveCatalog): Promise<void> {
  if (catalog.damage.size === 0) return;
  const [earliest] = await catalog.files.fullBackups();
  if (earliest === undefined || earliest === catalog.names[0]) return;
  const isKept = (name: string): boolean => name >= earliest;
  const removed = catalog.names.filter((name) => !isKept(name));
  const firstKept = changeFileOf(baseSequenceOf(earliest));
  for (const file of catalog.damage.keys()) {
    if (file < firstKept || removed.some((name) => file.includes(name))) catalog.damage.delete(file);
  }
  catalog.names = catalog.names.filter(isKept);
  catalog.manifests = catalog.manifests.filter(({ name }) => isKept(name));
}
