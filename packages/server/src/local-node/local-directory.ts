import { realpath } from 'node:fs/promises';
import { join } from 'node:path';
import {
  checkDatabaseMark,
  type DirectoryMarker,
  databaseMarkKey,
  type Engine,
  EngineError,
  embeddedMarkerFields,
  keepNodeDirectoryPrivate,
  LogEngine,
  migrateDirectory,
  NodeLogDisk,
  nodeFormats,
  openClassicLevelEngine,
  readDirectoryMarker,
  unfinishedRestoreOf,
  writeDirectoryMarker,
} from '@flotilla/engine';
import type { DirectoryFormat } from '@flotilla/raftstore';
import { CodedError, makeDirectoryDurably, type Runtime, removeDrafts } from '@flotilla/runtime';
import { SchedulerMember, schedulerMarkKey } from '@flotilla/scheduler';
import { checkNodeMarker, partOfCluster } from './node-refusals.ts';

/** As in a storage node: twice the engine's default, with which compactions of a large database have much less to rewrite. */
const kvWriteBufferBytes = 64 * 1024 * 1024;

class UnfinishedRestoreError extends CodedError<'restoreRefused'> {
  override readonly name = 'UnfinishedRestoreError';
}

/** The open databases of a directory. */
export interface LocalDirectory {
  /** Without symbolic links. */
  readonly path: string;
  readonly kvEngine: Engine;
  readonly raftEngine: Engine;
  readonly schedulerEngine: Engine;
  readonly snapshotDirectory: string;
  readonly directoryFormat: DirectoryFormat;
}

/**
 * Opens the databases of a directory, which is made if need be, and brings an earlier format up to date. `onOpen` receives each database
 * as soon as it is open, so that the caller can close it after a failure too.
 *
 * @throws {EngineError} when the directory is in use, damaged, of a later format, or that of a storage node which cannot serve alone;
 * {FlotillaError} `restoreRefused` when it is half restored.
 */
export async function openLocalDirectory(
  directory: string,
  { clock, logger }: Pick<Runtime, 'clock' | 'logger'>,
  onOpen: (engine: Engine) => void,
  mayMark?: DirectoryFormat['mayMark'],
): Promise<LocalDirectory> {
  const unfinished = unfinishedRestoreOf(directory);
  if (unfinished !== undefined) throw new UnfinishedRestoreError('restoreRefused', `${unfinished} (${directory})`);
  await makeDirectory(directory);
  // A symbolic link may be pointed elsewhere while the databases are open.
  const path = await realpath(directory);
  // A directory that is refused stays as it is.
  await readMarker(path);
  await migrateDirectory(path, clock);
  const openLevel = async (name: string, createIfMissing: boolean): Promise<Engine> => {
    const writeBufferBytes = name === 'kv' ? kvWriteBufferBytes : undefined;
    const engine = await openClassicLevelEngine({
      path: join(path, name),
      createIfMissing,
      exclusive: true,
      writeBufferBytes,
      awaitsScrub: name === 'kv',
      checksums: { onlyWithKey: name === 'kv' ? databaseMarkKey : schedulerMarkKey, logger },
    });
    onOpen(engine);
    return engine;
  };
  const kvEngine = await openLevel('kv', (await readMarker(path)) === undefined);
  // Only now is the directory locked: another process may have created it in the meantime.
  const marker = await readMarker(path);
  const isNew = marker === undefined;
  await keepNodeDirectoryPrivate(path);
  await checkDatabaseMark(kvEngine, 'kv', isNew);
  // The scheduler's database has records of its own that tell whether it was lost.
  const schedulerEngine = await openLevel('scheduler', isNew);
  if (!isNew && marker.fields['isEmbedded'] !== true && !(await SchedulerMember.hasData(schedulerEngine))) {
    throw partOfCluster(path);
  }
  const raftEngine = new LogEngine(new NodeLogDisk(join(path, 'log'), clock));
  onOpen(raftEngine);
  await checkDatabaseMark(raftEngine, 'raft', isNew);
  const fields = marker?.fields ?? embeddedMarkerFields;
  const mark = (format: number): Promise<void> => writeDirectoryMarker(path, nodeFormats, fields, format);
  // A directory keeps its format until its store registers, so that the earlier version can go on after an earlier failure.
  const format = marker?.format ?? nodeFormats.latest;
  if (isNew || marker.damage !== undefined) await mark(format);
  await removeDrafts(path);
  const snapshotDirectory = join(path, 'snapshots');
  return { path, kvEngine, raftEngine, schedulerEngine, snapshotDirectory, directoryFormat: { format, mark, mayMark } };
}

async function makeDirectory(directory: string): Promise<void> {
  try {
    await makeDirectoryDurably(directory);
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (code !== 'EEXIST' && code !== 'ENOTDIR') throw cause;
    const message = 'a database needs a directory, but this path is a file or lies below one';
    throw new EngineError('engineIo', message, directory, { cause });
  }
}

/** Reads the marker, and refuses one that rules out serving alone. */
async function readMarker(path: string): Promise<DirectoryMarker | undefined> {
  const marker = await readDirectoryMarker(path, nodeFormats);
  if (marker !== undefined) checkNodeMarker(path, marker);
  return marker;
}
