// The directory of a node inside a program:
//
//   COORDINATION   the marker, with its copy. It is written once all databases exist; from then on none of them may be new.
//   kv/            data and region states
//   log/           raft logs, in segment files
//   scheduler/     the scheduler's database
//   snapshots/     snapshots of regions
//
// In format 3 the values of both LevelDB databases carry checksums, which earlier versions would take for data. So the marker says 3 before
// the first such value is written. Format 1 kept the raft logs in the LevelDB database `raft/`. They are copied to `log/` when the
// directory is opened; the copy counts once the marker is written, and `raft/` is then removed.
import { existsSync } from 'node:fs';
import { realpath, rm } from 'node:fs/promises';
import { join } from 'node:path';
import {
  checkDatabaseMark,
  copyLevelLog,
  type DirectoryMarker,
  databaseMarkKey,
  type Engine,
  EngineError,
  embeddedFormats,
  LogEngine,
  NodeLogDisk,
  nodeFormats,
  openClassicLevelEngine,
  readDirectoryMarker,
  writeDirectoryMarker,
} from '@flotilla/engine';
import { type Clock, makeDirectoryDurably, type Runtime } from '@flotilla/runtime';
import { schedulerMarkKey } from '@flotilla/scheduler';

/** As in a storage node: twice the engine's default, with which compactions of a large database have much less to rewrite. */
const kvWriteBufferBytes = 64 * 1024 * 1024;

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
  { clock, logger }: Pick<Runtime, 'clock' | 'logger'>,
  onOpen: (engine: Engine) => void,
): Promise<LocalDirectory> {
  await makeDirectoryDurably(directory, 0o700);
  // A symbolic link may be pointed elsewhere while the databases are open.
  const path = await realpath(directory);
  if (existsSync(join(path, nodeFormats.markerName))) {
    const advice = "this is a storage node's directory; start flotilla-node on it, and reach that node with connect()";
    throw new EngineError('formatVersionMismatch', advice, path);
  }
  if (isEarlier(path, await readMarker(path))) await migrate(path, clock);
  const openLevel = async (name: string, createIfMissing: boolean): Promise<Engine> => {
    const writeBufferBytes = name === 'kv' ? kvWriteBufferBytes : undefined;
    const engine = await openClassicLevelEngine({
      path: join(path, name),
      createIfMissing,
      exclusive: true,
      writeBufferBytes,
      checksums: { onlyWithKey: name === 'kv' ? databaseMarkKey : schedulerMarkKey, logger },
    });
    onOpen(engine);
    return engine;
  };
  const kvEngine = await openLevel('kv', (await readMarker(path)) === undefined);
  // Only now is the directory locked: another process may have created it in the meantime.
  const marker = await readMarker(path);
  const isNew = marker === undefined;
  await checkDatabaseMark(kvEngine, 'kv', isNew);
  // The scheduler's database has records of its own that tell whether it was lost.
  const schedulerEngine = await openLevel('scheduler', isNew);
  const raftEngine = new LogEngine(new NodeLogDisk(join(path, 'log'), clock));
  onOpen(raftEngine);
  await checkDatabaseMark(raftEngine, 'raft', isNew);
  if (isNew || marker.damage !== undefined) await writeDirectoryMarker(path, embeddedFormats);
  await rm(join(path, 'raft'), { recursive: true, force: true });
  return { kvEngine, raftEngine, schedulerEngine, snapshotDirectory: join(path, 'snapshots') };
}

/** Brings the raft logs and the marker of an earlier format up to date. An interrupted migration begins again. */
async function migrate(path: string, clock: Clock): Promise<void> {
  const mayBeNew = (await readMarker(path)) === undefined;
  const kvEngine = await openClassicLevelEngine({ path: join(path, 'kv'), createIfMissing: mayBeNew, exclusive: true });
  try {
    // Only now is the directory locked: another process may have migrated it in the meantime.
    const marker = await readMarker(path);
    if (!isEarlier(path, marker)) return;
    await checkDatabaseMark(kvEngine, 'kv', mayBeNew);
    if (mayBeNew) await (await openClassicLevelEngine({ path: join(path, 'scheduler') })).close();
    if (marker === undefined || marker.format === embeddedFormats.oldest) {
      await copyLevelLog(join(path, 'raft'), new NodeLogDisk(join(path, 'log'), clock), mayBeNew);
    }
    await writeDirectoryMarker(path, embeddedFormats);
  } finally {
    await kvEngine.close();
  }
}

function isEarlier(path: string, marker: DirectoryMarker | undefined): boolean {
  return marker === undefined ? existsSync(join(path, 'raft')) : marker.format < embeddedFormats.latest;
}

function readMarker(path: string): Promise<DirectoryMarker | undefined> {
  return readDirectoryMarker(path, embeddedFormats);
}
