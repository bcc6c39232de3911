// A time is restored from the latest full backup before it, and the changes since. So the latest backup that is older than `keep` stays,
// with all that follows it, and everything before it goes. Only files with the names of an archive are ever removed.
//
// No single reading of a clock makes a backup old. Its age is the greater of two lower bounds:
// - the time that writers have been running since, by their monotonic clocks;
// - the time by the wall clock, less the longest step from one backup to the next or to the present, since that step may be a wrong reading.
import { runBounded } from '@flotilla/runtime';
import type { ArchiveFiles } from '../archive-files.ts';
import type { Manifest } from '../format/file-content.ts';
import { baseSequenceOf, changeFileOf, knockFileOf, manifestFileOf } from '../format/file-names.ts';
import type { Ownership } from './archive-ownership.ts';
import type { BackupShelf } from './backup-shelf.ts';
import type { SessionParts } from './session-parts.ts';

/** Where the archive stands for its writer. */
export interface RetentionBasis {
  readonly known: Pick<Ownership['known'], 'keepMs' | 'takenWithKeepMs'>;
  /** The archive's `steadyMs` at present. */
  readonly steadyMs: number;
}

const removalsAtOnce = 8;

/** Removes what no time within `keep` needs. */
export async function removeOldFiles(parts: SessionParts, shelf: BackupShelf, basis: RetentionBasis): Promise<void> {
  const { files } = parts;
  const names = await shelf.names();
  const oldest = await oldestNeeded(parts, shelf, names, basis);
  if (oldest === undefined) return;
  const firstNeeded = baseSequenceOf(oldest.name);
  for (const name of names.filter((one) => baseSequenceOf(one) < firstNeeded)) {
    // The manifest goes first, so that no reader is promised a backup that lacks something.
    await files.remove(manifestFileOf(name));
    shelf.forget(name);
    await removeParts(files, name);
  }
  for await (const sequences of files.sequencePages()) {
    const old = sequences.filter((sequence) => sequence < firstNeeded);
    await runBounded(old, removalsAtOnce, (sequence) => files.remove(changeFileOf(sequence)));
    if (old.length < sequences.length) return;
  }
}

/**
 * Removes the parts of backups that were never completed, and the signals from before `tip`, the writer's last file.
 *
 * A successor's unfinished backup has to stay. If the successor is another database, that backup has a base after `tip`. If the successor is
 * this database's next writer, `confirm` fails, because this writer was deposed before the parts were listed.
 */
export async function removeLeftovers(
  files: ArchiveFiles,
  shelf: BackupShelf,
  tip: number,
  confirm: () => Promise<void>,
): Promise<void> {
  const begun = (await files.begunBackups()).filter((name) => baseSequenceOf(name) <= tip);
  const names = await shelf.names();
  const left = begun.filter((name) => !names.includes(name) && !shelf.own.has(name));
  if (left.length > 0) await confirm();
  for (const name of left) await removeParts(files, name);
  for (const name of await files.signals()) {
    if (!name.startsWith(knockFileOf()) || name < knockFileOf(tip)) await files.remove(name);
  }
}

/** Removes the parts of a full backup, unless the backup has a manifest. */
export async function removeParts(files: ArchiveFiles, name: string): Promise<void> {
  const parts = await files.partsOf(name);
  // An earlier listing may have missed the manifest, since a place without its mount looks empty.
  if (parts.length === 0 || (await files.has(manifestFileOf(name)))) return;
  await runBounded(parts, removalsAtOnce, (part) => files.remove(part));
}

/** The latest whole backup that serves the earliest time that is kept. */
async function oldestNeeded(
  { runtime }: SessionParts,
  shelf: BackupShelf,
  names: readonly string[],
  { known, steadyMs }: RetentionBasis,
): Promise<Manifest | undefined> {
  const { keepMs } = known;
  const manifests: Manifest[] = [];
  for (const name of names) manifests.push(...[(await shelf.manifestOf(name)) ?? []].flat());
  // A database that may have taken the archive by mistake keeps what the former writers would have kept.
  const sparesFormer = known.takenWithKeepMs === keepMs;
  const nowMs = runtime.clock.wallMs();
  let laterMs = nowMs;
  let longestStepMs = 0;
  for (const [at, manifest] of [...manifests.entries()].reverse()) {
    const { timeMs } = manifest.from;
    longestStepMs = Math.max(longestStepMs, laterMs - timeMs);
    laterMs = timeMs;
    const ageMs = Math.max(steadyMs - (manifest.steadyMs ?? 0), nowMs - timeMs - longestStepMs);
    const formerKeepsMs = sparesFormer ? manifests.slice(0, at).map((earlier) => earlier.keepMs ?? 0) : [];
    if (ageMs >= Math.max(keepMs, ...formerKeepsMs) && (await shelf.whole(manifest.name)) !== undefined)
      return manifest;
  }
  return undefined;
}
