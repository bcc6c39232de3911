// The directory of a node inside a program:
//
//   COORDINATION   the marker: `{"format":2}`. It is written once all databases exist; from then on none of them may be new.
//   kv/            data and region states
//   log/           raft logs, in segment files
//   scheduler/     the scheduler's database
//   snapshots/     snapshots of regions
//
// Format 1 kept the raft logs in the LevelDB database `raft/`. They are copied to `log/` when the directory is opened. The copy counts
// once the marker says 2, and `raft/` is then removed, so that earlier versions refuse the directory.
import { existsSync } from 'node:fs';
import { readFile, realpath, rm } from 'node:fs/promises';
import { join } from 'node:path';
import {
  checkDatabaseMark,
  copyLevelLog,
  type Engine,
  EngineError,
  LogEngine,
  NodeLogDisk,
  openClassicLevelEngine,
} from '@flotilla/engine';
import { type Clock, makeDirectoryDurably, replaceFileDurably } from '@flotilla/runtime';

/** As in a storage node: twice the engine's default, with which compactions of a large database have much less to rewrite. */
const kvWriteBufferBytes = 64 * 1024 * 1024;

const markerName = 'COORDINATION';
const formatVersion = 2;

/** The open databases of a directory. */
export interface LocalDirectory {
  readonly kvEngine: Engine;
  readonly raftEngine: Engine;
  readonly schedulerEngine: Engine;
  readonly snapshotDirectory: string;
}

/**
 * Opens the databases of a directory, which is made if need be, and brings an earlier format up to date. `onOpen` receives each database
 * as soon as it is open, so that the caller can close it after a failure too.
 *
 * @throws {EngineError} when the directory is in use, damaged, of a later format, or a storage node's.
 */
export async function openLocalDirectory(
  directory: string,
  clock: Clock,
  onOpen: (engine: Engine) => void,
): Promise<LocalDirectory> {
  await makeDirectoryDurably(directory, 0o700);
  // A symbolic link may be pointed elsewhere while the databases are open.
  const path = await realpath(directory);
  if (existsSync(join(path, 'FLOTILLA'))) {
    const advice = "this is a storage node's directory; start flotilla-node on it, and reach that node with connect()";
    throw new EngineError('formatVersionMismatch', advice, path);
  }
  const openLevel = async (name: string, createIfMissing: boolean): Promise<Engine> => {
    const writeBufferBytes = name === 'kv' ? kvWriteBufferBytes : undefined;
    const engine = await openClassicLevelEngine({
      path: join(path, name),
      createIfMissing,
      exclusive: true,
      writeBufferBytes,
    });
    onOpen(engine);
    return engine;
  };
  const kvEngine = await openLevel('kv', (await readFormat(path)) === undefined);
  // Only now is the directory locked: another process may have created or migrated it in the meantime.
  const format = await readFormat(path);
  const isNew = format === undefined;
  await checkDatabaseMark(kvEngine, 'kv', isNew);
  // The scheduler's database has records of its own that tell whether it was lost.
  const schedulerEngine = await openLevel('scheduler', isNew);
  const formerLogPath = join(path, 'raft');
  const logDisk = new NodeLogDisk(join(path, 'log'), clock);
  if (format === 1 || (isNew && existsSync(formerLogPath))) await copyLevelLog(formerLogPath, logDisk, isNew);
  const raftEngine = new LogEngine(logDisk);
  onOpen(raftEngine);
  await checkDatabaseMark(raftEngine, 'raft', isNew);
  if (format !== formatVersion) {
    await replaceFileDurably(join(path, markerName), `${JSON.stringify({ format: formatVersion })}\n`);
  }
  await rm(formerLogPath, { recursive: true, force: true });
  return { kvEngine, raftEngine, schedulerEngine, snapshotDirectory: join(path, 'snapshots') };
}

/** The format that the marker names; `undefined` where there is no marker yet. */
async function readFormat(path: string): Promise<number | undefined> {
  const marker = join(path, markerName);
  if (!existsSync(marker)) return undefined;
  const text = await readFile(marker, 'utf8');
  // Format 1 wrote its marker in place, so that a crash could leave the file empty.
  const format = text === '' && existsSync(join(path, 'raft')) ? 1 : Number(/"format":\s*(\d+)/.exec(text)?.[1]);
  if (format === 1 || format === formatVersion) return format;
  if (Number.isNaN(format)) throw new EngineError('engineCorrupted', 'the marker names no format', marker);
  const message = `the directory has format ${format}; this version reads formats up to ${formatVersion}`;
  throw new EngineError('formatVersionMismatch', message, path);
}
