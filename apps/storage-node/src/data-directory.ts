import { readdir, readFile, realpath } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { keepPrivate, makeWritable } from '@flotilla/program';
import { replaceFileDurably } from '@flotilla/runtime';
import * as z from 'zod';
import { NodeError } from './node-error.ts';

/**
 * The layout of a node's data directory:
 *
 * ```
 * FLOTILLA     this is a node's directory: format, and whose it is once known
 * kv/          data and region states
 * log/         raft logs
 * raft/        raft logs as a LevelDB database, in a directory of format 2
 * snapshots/   snapshots of regions, being sent and received
 * scheduler/   the database of the scheduler's member, where one runs inside the node
 * MEMBERS      where the members of the scheduler are, for a node that has joined them
 * history/     what the console shows of the last hours; may be missing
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
  /** Whether the former log still has to be migrated, or is obsolete. */
  readonly formerLogState: 'counts' | 'obsolete';
  readonly snapshotPath: string;
  readonly schedulerPath: string;
  readonly membersPath: string;
  /** The identity recorded in the marker file. */
  readonly identity: DirectoryIdentity;
}

/**
 * 3: raft logs are in segment files of their own. 2 had them in a LevelDB database, and is taken over when it is opened. In 1 users'
 * keys stood without their prefix, where nobody would look for them.
 */
const formatVersion = 3;
const levelLogVersion = 2;

const markerSchema = z.object({
  format: z.number().int(),
  /** Both unset until the store has joined its cluster. */
  clusterId: z.number().int().min(1).optional(),
  storeId: z.number().int().min(1).optional(),
  address: z.string().optional(),
});

/** Whose a directory is. */
export interface DirectoryIdentity {
  readonly clusterId?: number | undefined;
  readonly storeId?: number | undefined;
  /** Where the store was reached last. */
  readonly address?: string | undefined;
}

/**
 * Makes the directory if need be and checks that it is one of ours that can be written to.
 *
 * @throws {NodeError} `directoryNotWritable`, `otherVersion` or `damagedData`; nothing is changed then.
 */
export async function openDataDirectory(dataDir: string): Promise<DataDirectory> {
  const path = resolve(dataDir);
  await makeWritable(path, (message, options) => new NodeError('directoryNotWritable', message, options));
  const { format, ...identity } = (await readMarker(path)) ?? (await writeFirstMarker(path));
  await keepPrivate(path);
  // A symbolic link may be pointed elsewhere while the node runs.
  const realPath = await realpath(path);
  const inside = (name: string): string => join(realPath, name);
  return {
    path,
    kvPath: inside('kv'),
    logPath: inside('log'),
    formerLogPath: inside('raft'),
    formerLogState: format === levelLogVersion ? 'counts' : 'obsolete',
    snapshotPath: inside('snapshots'),
    schedulerPath: inside('scheduler'),
    membersPath: inside('MEMBERS'),
    identity,
  };
}

/** Records whose the directory is, durably. The caller holds the databases' locks. */
export async function recordIdentity(directory: DataDirectory, identity: DirectoryIdentity): Promise<void> {
  await writeMarker(directory.path, identity);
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

async function readMarker(path: string): Promise<z.infer<typeof markerSchema> | undefined> {
  let text: string;
  try {
    text = await readFile(markerPath(path), 'utf8');
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw new NodeError('directoryNotWritable', `cannot read ${markerPath(path)}`, { cause });
  }
  const marker = parseMarker(text);
  if (marker === undefined) {
    throw new NodeError('damagedData', `${markerPath(path)} is damaged: it should be one JSON object with a format`);
  }
  if (marker.format !== formatVersion && marker.format !== levelLogVersion) {
    throw new NodeError(
      'otherVersion',
      `${path} is of format ${marker.format}; this version reads format ${formatVersion}`,
    );
  }
  return marker;
}

function parseMarker(text: string): z.infer<typeof markerSchema> | undefined {
  try {
    return markerSchema.parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}

async function writeFirstMarker(path: string): Promise<z.infer<typeof markerSchema>> {
  const names = await readdir(path);
  if (names.includes('COORDINATION')) {
    throw new NodeError(
      'damagedData',
      `${path} is the directory of a program that calls open(), which a node cannot use; give the node a --data-dir of its own`,
    );
  }
  const found = ['kv', 'log', 'raft'].filter((name) => names.includes(name));
  if (found.length > 0) {
    throw new NodeError(
      'damagedData',
      `${path} holds ${found.join(' and ')} but no FLOTILLA marker: either it is not a node's directory, or it lost a file`,
    );
  }
  await writeMarker(path, {});
  return { format: formatVersion };
}

async function writeMarker(path: string, identity: DirectoryIdentity): Promise<void> {
  try {
    await replaceFileDurably(markerPath(path), `${JSON.stringify({ format: formatVersion, ...identity })}\n`);
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new NodeError('directoryNotWritable', `cannot write ${markerPath(path)}: ${reason}`, { cause });
  }
}

function markerPath(path: string): string {
  return join(path, 'FLOTILLA');
}
