import { readdir, realpath } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { firstServedFormat, hasFormerMarker, keepNodeDirectoryPrivate, unfinishedRestoreOf } from '@flotilla/engine';
import { makeWritable } from '@flotilla/program';
import { removeDrafts } from '@flotilla/runtime';
import { type DirectoryIdentity, type Marker, readMarker, updateMarker } from './marker.ts';
import { NodeError } from './node-error.ts';

/**
 * The layout of a node's data directory:
 *
 * ```
 * FLOTILLA     this is a node's directory: format, and whose it is once known; FLOTILLA.copy is the same
 * kv/          data and region states
 * log/         raft logs
 * raft/        raft logs as a LevelDB database, in a directory of format 2
 * snapshots/   snapshots of regions, being sent and received
 * scheduler/   the database of the scheduler's member, where one runs inside the node
 * MEMBERS      where the other members of the scheduler are; MEMBERS.copy is the same
 * RUNNING      a process has the databases open, or has ended without closing them
 * FORCED       the last start had etcd's --force-new-cluster
 * history/     what the console shows of the last hours; may be missing
 * set-aside/   the files of a damaged store, for a while after its renewal
 * ```
 *
 * The marker exists before the databases do. So a database that turns out empty although the marker names a store has lost
 * its data, and must not be taken for new; and a database without a marker is not ours to write to.
 */
export interface DataDirectory {
  readonly path: string;
  readonly kvPath: string;
  readonly logPath: string;
  /** Where the raft logs were up to format 2. */
  readonly formerLogPath: string;
  readonly snapshotPath: string;
  readonly schedulerPath: string;
  readonly membersPath: string;
  readonly runRecordPath: string;
  readonly setAsidePath: string;
  /** The marker as it was when the directory was opened. */
  readonly marker: Marker;
  /** Whether the marker was damaged or missing, so that its copy was read. */
  readonly isMarkerFromCopy: boolean;
  /** The identity recorded in the marker file. */
  readonly identity: DirectoryIdentity;
}

/**
 * Makes the directory if need be and checks that it is one of ours that can be written to. Removes the files that a crash has left half written.
 *
 * @throws {NodeError} `directoryNotWritable`, `otherVersion` or `damagedData`; nothing is changed then.
 */
export async function openDataDirectory(dataDir: string): Promise<DataDirectory> {
  const directory = await findDataDirectory(dataDir, writeFirstMarker);
  await keepNodeDirectoryPrivate(directory.path);
  await removeDrafts(directory.path);
  return directory;
}

/**
 * Describes the directory as `openDataDirectory` will find it once a directory of an earlier `open()` is taken over, and writes no marker.
 *
 * @throws {NodeError} as `openDataDirectory` does.
 */
export function inspectDataDirectory(dataDir: string): Promise<DataDirectory> {
  return findDataDirectory(dataDir, async (path) => ({ format: firstServedFormat, isEmbedded: hasFormerMarker(path) }));
}

async function findDataDirectory(
  dataDir: string,
  withoutMarker: (path: string) => Promise<Marker>,
): Promise<DataDirectory> {
  const path = resolve(dataDir);
  const unfinished = unfinishedRestoreOf(path);
  if (unfinished !== undefined) throw new NodeError('damagedData', `${unfinished} (${path})`);
  await makeWritable(path, (message, options) => new NodeError('directoryNotWritable', message, options));
  const found = await readMarker(path);
  const marker = found?.marker ?? (await withoutMarker(path));
  // A symbolic link may be pointed elsewhere while the node runs.
  const realPath = await realpath(path);
  const inside = (name: string): string => join(realPath, name);
  return {
    path,
    kvPath: inside('kv'),
    logPath: inside('log'),
    formerLogPath: inside('raft'),
    snapshotPath: inside('snapshots'),
    schedulerPath: inside('scheduler'),
    membersPath: inside('MEMBERS'),
    runRecordPath: inside('RUNNING'),
    setAsidePath: inside('set-aside'),
    marker,
    isMarkerFromCopy: found?.isFromCopy === true,
    identity: { clusterId: marker.clusterId, storeId: marker.storeId, address: marker.address },
  };
}

/** Records whose the directory is, durably; one of `open()` is a node's from then on. The caller holds the databases' locks. */
export async function recordIdentity(directory: DataDirectory, identity: DirectoryIdentity): Promise<void> {
  if (directory.marker.isEmbedded !== true && isDeepStrictEqual(directory.identity, identity)) return;
  await updateMarker(directory.path, { ...identity, isEmbedded: undefined });
}

/**
 * Checks the directory against the cluster that the node is about to join.
 *
 * @throws {NodeError} `otherCluster`.
 */
export function checkCluster({ path, identity }: DataDirectory, clusterId: number): void {
  if (identity.clusterId === undefined || identity.clusterId === clusterId) return;
  throw new NodeError(
    'otherCluster',
    `${path} belongs to cluster ${identity.clusterId}, but the scheduler is that of cluster ${clusterId}; ` +
      'point --scheduler at the right one, or --data-dir at a directory of its own for this cluster',
  );
}

async function writeFirstMarker(path: string): Promise<Marker> {
  const names = await readdir(path);
  const found = ['kv', 'log', 'raft'].filter((name) => names.includes(name));
  if (found.length > 0) {
    throw new NodeError(
      'damagedData',
      `${path} holds ${found.join(' and ')} but no FLOTILLA marker: either it is not a node's directory, or it lost a file`,
    );
  }
  await updateMarker(path, {});
  return { format: firstServedFormat };
}
