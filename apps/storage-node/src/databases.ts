import {
  checkDatabaseMark,
  databaseMarkKey,
  type Engine,
  LogEngine,
  migrateDirectory,
  NodeLogDisk,
  openClassicLevelEngine,
} from '@flotilla/engine';
import { RunRecord } from '@flotilla/program';
import type { Runtime } from '@flotilla/runtime';
import type { CleanupStack } from './cleanup-stack.ts';
import type { DataDirectory } from './data-directory.ts';
import { toPartError } from './healing/damage-of-error.ts';
import { NodeError } from './node-error.ts';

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
 * @throws {NodeError} `directoryInUse`, or a `FoundDamage`, also when a database is gone that the marker says was in use.
 */
export async function openDatabases(
  directory: DataDirectory,
  cleanup: CleanupStack,
  runtime: Pick<Runtime, 'clock' | 'logger' | 'processName'>,
  signal?: AbortSignal,
): Promise<Databases> {
  const { clock, logger } = runtime;
  const mayBeNew = directory.identity.storeId === undefined && directory.marker.isEmbedded !== true;
  const open = async (name: string, openEngine: () => Promise<Engine>): Promise<Engine> => {
    try {
      const engine = await openEngine();
      cleanup.push(`the ${name} database`, () => engine.close());
      await checkDatabaseMark(engine, name, mayBeNew);
      return engine;
    } catch (error) {
      signal?.throwIfAborted();
      throw nameOpenFailure(directory, error);
    }
  };
  await migrateDirectory(directory.path, clock).catch((error: unknown) => {
    throw nameOpenFailure(directory, error);
  });
  const record = new RunRecord(directory.runRecordPath, runtime);
  cleanup.push('the record of the run', () => record.close());
  const kv = await open('kv', () =>
    openClassicLevelEngine({
      path: directory.kvPath,
      createIfMissing: mayBeNew,
      exclusive: true,
      writeBufferBytes,
      awaitsScrub: true,
      checksums: { onlyWithKey: databaseMarkKey, logger, signal },
    }),
  );
  await record.begin();
  const raft = await open('raft', async () => new LogEngine(new NodeLogDisk(directory.logPath, clock)));
  return { kv, raft };
}

/** Names why a store's databases cannot be opened or locked. */
export function nameOpenFailure(directory: DataDirectory, cause: unknown): NodeError {
  const error = toPartError('store', `cannot open the data directory ${directory.path}`, cause, directory.identity);
  return error.code === 'directoryInUse' ? directoryInUse(directory, cause) : error;
}

/** The refusal of a directory whose lock another process holds. */
export function directoryInUse({ path }: DataDirectory, cause: unknown): NodeError {
  const message = `${path} is in use by another process; stop it, or give this node a --data-dir of its own`;
  return new NodeError('directoryInUse', message, { cause });
}
