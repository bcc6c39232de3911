// A time is restored from the latest full backup before it, and the changes since. So the latest backup that is older than `keep` stays,
// with all that follows it, and everything before it goes. Only files with the names of an archive are ever removed.
import { runBounded } from '@flotilla/runtime';
import type { ArchiveFiles } from '../archive-files.ts';
import type { Manifest } from '../format/file-content.ts';
import { baseSequenceOf, changeFileOf, manifestFileOf } from '../format/file-names.ts';
import type { SessionParts } from './session-parts.ts';

/** The full backups of an archive, as a writer has found them. */
export interface FoundBackups {
  /** Those with a manifest, in the order of their bases. */
  readonly names: readonly string[];
  /** `undefined` for a manifest that cannot be read. */
  manifestOf(name: string): Promise<Manifest | undefined>;
  /** `undefined` also for a backup that lacks a part. */
  whole(name: string): Promise<Manifest | undefined>;
  /** Whether the writer is making the backup, or may have completed it after `names` were listed. */
  isOwn(name: string): boolean;
}

const removalsAtOnce = 8;

/** Removes what no time within `keep` needs, and the parts of backups that were never completed. */
export async function removeOldFiles({ files, keepMs, runtime }: SessionParts, found: FoundBackups): Promise<void> {
  for (const name of await files.begunBackups()) {
    if (!found.names.includes(name) && !found.isOwn(name)) await removeParts(files, name);
  }
  const oldest = await oldestNeeded(found, runtime.clock.wallMs() - keepMs);
  if (oldest === undefined) return;
  const firstNeeded = baseSequenceOf(oldest.name);
  for (const name of found.names.filter((one) => baseSequenceOf(one) < firstNeeded)) {
    // The manifest goes first, so that no reader is promised a backup that lacks something.
    await files.remove(manifestFileOf(name));
    await removeParts(files, name);
  }
  for await (const sequences of files.sequencePages()) {
    const old = sequences.filter((sequence) => sequence < firstNeeded);
    await runBounded(old, removalsAtOnce, (sequence) => files.remove(changeFileOf(sequence)));
    if (old.length < sequences.length) return;
  }
}

/** Removes the parts of a full backup. */
export async function removeParts(files: ArchiveFiles, name: string): Promise<void> {
  await runBounded(await files.partsOf(name), removalsAtOnce, (part) => files.remove(part));
}

/** The latest whole backup that serves the earliest time that is kept. */
async function oldestNeeded(found: FoundBackups, earliestMs: number): Promise<Manifest | undefined> {
  const old: string[] = [];
  for (const name of found.names) {
    const manifest = await found.manifestOf(name);
    if (manifest !== undefined && manifest.from.timeMs > earliestMs) break;
    old.push(name);
  }
  for (const name of old.reverse()) {
    const manifest = await found.whole(name);
    if (manifest !== undefined) return manifest;
  }
  return undefined;
}
