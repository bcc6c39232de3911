import type { ArchiveAccess } from './archive-files.ts';
import { BackupError } from './backup-error.ts';
import { seal, unseal } from './format/envelope.ts';
import { decodeChangeFile, decodeJson, type Manifest } from './format/file-content.ts';
import { folders, fullBackupOf, sequenceOf } from './format/file-names.ts';
import { unlessDamaged } from './read/last-file.ts';

/** Who probes, and what the target has to hold. */
export interface Probe {
  readonly storeId: number;
  /** Empty while the cluster has written nothing there. */
  readonly archiveId: string;
  readonly signal: AbortSignal;
}

/**
 * Resolves if this node could write the archive: the target holds it, the key opens it, and the target takes a file. Each request is made once.
 *
 * @throws {BackupError}; the reason of the signal.
 */
export async function probeTarget(access: ArchiveAccess, { archiveId, signal, storeId }: Probe): Promise<void> {
  const { key, target } = access;
  // The empty mount point of a missing mount would take the file too.
  if (archiveId !== '') await findArchive(access, archiveId, signal);
  // With one name for each store, a target that refuses removals gathers no litter.
  const name = `${folders.signals}probe-${storeId}`;
  await target.create(name, await seal(new Uint8Array(0), 1, { name, url: target.url, key }), signal);
  await target.remove(name, signal).catch(() => {});
}

/** Reads a manifest, which is small, or before the first full backup the first file of changes. */
async function findArchive({ key, target }: ArchiveAccess, archiveId: string, signal: AbortSignal): Promise<void> {
  const { url } = target;
  const namesIn = async (folder: string) => (await target.list(folder, '', signal)).names;
  const manifest = (await namesIn(folders.manifests)).findLast((one) => fullBackupOf(one) !== undefined);
  const name = manifest ?? (await namesIn(folders.changes)).find((one) => sequenceOf(one) !== undefined);
  const stored = name === undefined ? undefined : await target.read(name, signal);
  if (name !== undefined && stored !== undefined) {
    // A damaged file is damaged for every node, and so speaks against none.
    const content = await unlessDamaged(unseal(stored, { name, url, key }));
    if (content === undefined) return;
    const found = manifest === undefined ? decodeChangeFile(content).header : decodeJson<Manifest>(content);
    if (found.archiveId === archiveId) return;
  }
  throw new BackupError('archiveUnavailable', `this node does not find the cluster's archive at ${url}`);
}
