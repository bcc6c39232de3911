import { rm } from 'node:fs/promises';
import {
  checkDatabaseMark,
  copyLevelLog,
  type Engine,
  LogEngine,
  NodeLogDisk,
  openClassicLevelEngine,
} from '@flotilla/engine';
import type { Clock } from '@flotilla/runtime';
import type { CleanupStack } from './cleanup-stack.ts';
import { type DataDirectory, recordIdentity } from './data-directory.ts';
import { NodeError, toNodeError } from './node-error.ts';

/** Twice the engine's default. Transactions keep old versions, and LevelDB rewrites many of them after every fourth full buffer. */
const writeBufferBytes = 64 * 1024 * 1024;

/** The two databases of a store. */
export interface Databases {
  readonly kv: Engine;
  readonly raft: Engine;
}

/**
 * Opens the databases. The first has a lock: from then on the directory is this process's.
 *
 * @throws {NodeError} `directoryInUse`, or `damagedData` also when a database is gone that the marker says was in use.
 */
export async function openDatabases(directory: DataDirectory, cleanup: CleanupStack, clock: Clock): Promise<Databases> {
  const mayBeNew = directory.identity.storeId === undefined;
  const open = async (name: string, openEngine: () => Promise<Engine>): Promise<Engine> => {
    try {
      const engine = await openEngine();
      cleanup.push(`the ${name} database`, () => engine.close());
      await checkDatabaseMark(engine, name, mayBeNew);
      return engine;
    } catch (error) {
      throw nameFailure(directory, error);
    }
  };
  const kv = await open('kv', () =>
    openClassicLevelEngine({ path: directory.kvPath, createIfMissing: mayBeNew, exclusive: true, writeBufferBytes }),
  );
  const raft = await open('raft', async () => {
    const { formerLogPath, formerLogState, logPath } = directory;
    const logDisk = new NodeLogDisk(logPath, clock);
    if (formerLogState === 'counts') {
      await copyLevelLog(formerLogPath, logDisk, mayBeNew);
      // This writes the present format into the marker. From then on the copy counts, and earlier versions refuse the directory.
      await recordIdentity(directory, directory.identity);
    }
    await rm(formerLogPath, { recursive: true, force: true });
    return new LogEngine(logDisk);
  });
  return { kv, raft };
}

function nameFailure(directory: DataDirectory, cause: unknown): NodeError {
  const error = toNodeError(`cannot open the data directory ${directory.path}`, cause, directory.identity);
  if (error.code === 'directoryInUse') {
    return new NodeError(
      'directoryInUse',
      `${directory.path} is in use by another process; stop it, or give this node a --data-dir of its own`,
      { cause },
    );
  }
  return error;
}
