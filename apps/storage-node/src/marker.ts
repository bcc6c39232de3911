import { join } from 'node:path';
import { firstServedFormat, nodeFormats, parsePlainMarker } from '@flotilla/engine';
import { reasonOf } from '@flotilla/program';
import { readCheckedFile, Semaphore, writeCheckedFile } from '@flotilla/runtime';
import type { RenewalRecord } from '@flotilla/server';
import { NodeError } from './node-error.ts';

const levelLogVersion = nodeFormats.oldest;

/** Whose a directory is. */
export interface DirectoryIdentity {
  /** Unset until the store has joined its cluster. */
  readonly clusterId?: number | undefined;
  /** Unset until the store has joined its cluster, and again between two stores of a renewal. */
  readonly storeId?: number | undefined;
  /** Where the store was reached last. */
  readonly address?: string | undefined;
}

/** The latest renewal of the directory's store. */
export interface StoreRenewal extends RenewalRecord {
  /** The stores that were given up, the latest last. There are several if a renewal was unfinished when the next began. */
  readonly formerStoreIds: readonly number[];
  /** `settingAside`: the databases may still hold files of the former store. `replacing`: the cluster still counts on that store. */
  readonly step: 'settingAside' | 'replacing' | 'finished';
}

/** The content of the file `FLOTILLA`. */
export interface Marker extends DirectoryIdentity {
  readonly format: number;
  /** Whether the raft logs are still in the LevelDB database of format 2. */
  readonly hasFormerLog?: boolean | undefined;
  /** Set in a directory of `open()` until a node has started on it. Its databases exist, although no store is named. */
  readonly isEmbedded?: boolean | undefined;
  /** How many nodes have founded the cluster together. Set until this node has seen the cluster replicated. */
  readonly foundingNodes?: number | undefined;
  readonly renewal?: StoreRenewal | undefined;
  /** Set once the directory must never serve again as it is. */
  readonly retirement?: Retirement | undefined;
  /** With the retirement `rival`, the other cluster. `flotilla recover` gives that one up if it is run on this directory. */
  readonly rivalClusterId?: number | undefined;
}

/**
 * - `givenUp`: `flotilla recover` has replaced the store's cluster.
 * - `secondCluster`: the store has founded a cluster at an address of another.
 * - `rival`: at its start the node has met a cluster that another recovery has made from the same origin.
 */
export type Retirement = 'givenUp' | 'secondCluster' | 'rival';

/**
 * Reads the marker of a directory; `undefined` if there is none. `isFromCopy` tells that only its copy is whole.
 *
 * @throws {NodeError} `directoryNotWritable`, `otherVersion` or `damagedData`.
 */
export async function readMarker(directory: string): Promise<{ marker: Marker; isFromCopy: boolean } | undefined> {
  const path = markerPath(directory);
  const file = await readCheckedFile(path, (text) => parsePlainMarker(text, nodeFormats)).catch((cause: unknown) => {
    throw new NodeError('directoryNotWritable', `cannot read ${path}`, { cause });
  });
  if (file.type === 'missing') return undefined;
  if (file.type !== 'read') {
    throw new NodeError(
      'damagedData',
      `${path} is damaged and has no whole copy, so the directory's format and store are unknown; restore the file from a backup, or ` +
        'move the directory away and start with an empty one, which the other replicas will fill',
    );
  }
  const marker = file.record as unknown as Marker;
  if (marker.format < nodeFormats.oldest || marker.format > nodeFormats.latest) {
    const message = `${directory} is of format ${marker.format}; this version reads format ${nodeFormats.latest}`;
    throw new NodeError('otherVersion', message);
  }
  const { isFromCopy } = file;
  return { marker: marker.format === levelLogVersion ? { ...marker, hasFormerLog: true } : marker, isFromCopy };
}

/** By directory. A change reads the marker first, so two at once could undo a new format. */
const markerLocks = new Semaphore<string>(1);

/**
 * Changes the marker durably. It gets at least the first format that is served, and its format never
 * falls. The caller holds the lock of the kv database.
 */
export function updateMarker(directory: string, changes: Partial<Marker>): Promise<void> {
  return markerLocks.run(directory, () => writeMarker(directory, changes));
}

async function writeMarker(directory: string, changes: Partial<Marker>): Promise<void> {
  const found = (await readMarker(directory))?.marker;
  const format = Math.max(found?.format ?? 0, firstServedFormat, changes.format ?? 0);
  try {
    await writeCheckedFile(markerPath(directory), { ...found, ...changes, format });
  } catch (cause) {
    throw new NodeError('directoryNotWritable', `cannot write ${markerPath(directory)}: ${reasonOf(cause)}`, { cause });
  }
}

/** The path of a directory's marker. */
export function markerPath(directory: string): string {
  return join(directory, nodeFormats.markerName);
}
