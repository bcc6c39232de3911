import type { metapb } from '@flotilla/protocol';
import type { SnapshotDirectory } from '../snapshot/snapshot-directory.ts';
import { SnapshotError } from '../snapshot/snapshot-error.ts';
import { summarizeFile } from '../snapshot/snapshot-file.ts';
import { familyFileName, metaFileName, parseSnapshotFileName, type SnapshotKey } from '../snapshot/snapshot-key.ts';
import { readSnapshotMeta } from '../snapshot/snapshot-meta.ts';
import type { StoredReplica } from './stored-replicas.ts';

/** A snapshot file that is not as it was written. */
export interface SnapshotFault {
  /** The file's name in its directory. */
  readonly name: string;
  readonly reason: string;
  /** The region that is being installed from the file; `undefined` for a file that the store does not need. */
  readonly neededBy: metapb.Region | undefined;
}

const chunkBytes = 1024 * 1024;

/**
 * Reads the snapshots of a store that is not running. Files without a list are passed over, unless a replica needs them: they are what an
 * interrupted transfer or removal leaves.
 */
export async function checkSnapshotFiles(
  directory: SnapshotDirectory,
  replicas: readonly StoredReplica[],
  options: { readonly signal?: AbortSignal; readonly onProgress?: (doneBytes: number, totalBytes: number) => void },
): Promise<SnapshotFault[]> {
  const sizes = new Map((await directory.list()).map(({ bytes, name }) => [name, bytes]));
  const totalBytes = [...sizes.values()].reduce((sum, bytes) => sum + bytes, 0);
  const faults: SnapshotFault[] = [];
  let doneBytes = 0;
  for (const [key, neededBy] of snapshotsOf([...sizes.keys()], replicas)) {
    const note = (name: string, reason: string) => faults.push({ name, reason, neededBy });
    const list = metaFileName(key);
    const meta = sizes.has(list) ? await readSnapshotMeta(directory, key).catch(unlessMalformed) : undefined;
    if (meta === undefined) note(list, sizes.has(list) ? 'it does not match its checksum' : 'it is missing');
    for (const { cf, checksum, size } of meta?.cfFiles ?? []) {
      options.signal?.throwIfAborted();
      const name = familyFileName(key, cf);
      if (!sizes.has(name)) {
        if (size > 0) note(name, 'it is missing');
        continue;
      }
      const found = await summarizeFile(directory, name, chunkBytes);
      if (found.bytes !== size || found.checksum !== checksum) note(name, 'it does not match its checksum');
      doneBytes += found.bytes;
      options.onProgress?.(doneBytes, totalBytes);
    }
  }
  return faults;
}

/** The snapshots that have a list or are needed, each with the region that needs it. */
function snapshotsOf(names: readonly string[], replicas: readonly StoredReplica[]) {
  const snapshots = new Map<string, readonly [SnapshotKey, metapb.Region | undefined]>();
  for (const name of names) {
    const key = parseSnapshotFileName(name);
    if (key !== undefined && name === metaFileName(key)) snapshots.set(name, [key, undefined]);
  }
  for (const { applyState, isApplying, region } of replicas) {
    const { appliedIndex: index, appliedTerm: term } = applyState;
    const key: SnapshotKey = { direction: 'rev', regionId: region.id, term, index };
    if (isApplying) snapshots.set(metaFileName(key), [key, region]);
  }
  return snapshots.values();
}

function unlessMalformed(error: unknown): undefined {
  if (error instanceof SnapshotError) return undefined;
  throw error;
}
