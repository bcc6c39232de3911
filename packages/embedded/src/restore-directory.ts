// A database is restored under another name, and gets its own once it is whole. So no program ever opens half of one.
import { readdir, rm, rmdir } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import {
  type BackupContents,
  BackupError,
  ClusterRecords,
  openSource,
  type RestoreBackupOptions,
  type RestoreSource,
  restoreBackup,
  type SourceOptions,
} from '@flotilla/archive';
import { isDirectoryLocked, nodeFormats } from '@flotilla/engine';
import { createSystemRuntime, hasCode, renameDurably, silentLogger, syncDirectory } from '@flotilla/runtime';
import { openLocalDatabase } from './local-database.ts';

/** What a directory was restored from. The source is an alternative if the given one has turned out to be damaged. */
export interface RestoredDirectory {
  readonly source: RestoreSource;
  readonly contents: BackupContents;
}

const unfinished = '.flotilla-restoring';
/** A file system that has just been made has this folder. */
const ignored = [unfinished, 'lost+found'];

/** Opens a backup or an archive, with the variables of this process, and makes a directory from it as `restoreDirectory` does. */
export async function restoreFrom(
  name: string,
  directory: string,
  options: Omit<SourceOptions, 'environment'> & Pick<RestoreBackupOptions, 'onProgress'>,
): Promise<RestoredDirectory> {
  await checkEmpty(resolve(directory));
  const source = await openSource(name, { ...options, environment: process.env });
  try {
    return await restoreDirectory(source, directory, options);
  } finally {
    await source.close();
  }
}

/**
 * Makes the directory of a database from a backup. The directory must be absent or empty, and stays so after a failure.
 *
 * @throws {BackupError}; {EngineError} when the directory cannot be written to; the reason of the signal.
 */
export async function restoreDirectory(
  source: RestoreSource,
  given: string,
  options: Pick<RestoreBackupOptions, 'onProgress' | 'signal'>,
): Promise<RestoredDirectory> {
  const path = resolve(given);
  const exists = await checkEmpty(path);
  // A directory that exists may be a mount, which cannot be replaced.
  const workplace = exists ? join(path, unfinished) : path + unfinished;
  if (await isDirectoryLocked(join(workplace, 'kv'))) throw refusal(`another restore into ${path} is under way`);
  for (let tried = source; ; ) {
    await rm(workplace, { recursive: true, force: true });
    try {
      const contents = await fill(workplace, tried, options);
      await checkEmpty(path);
      if (exists) await moveUp(workplace);
      else await renameDurably(workplace, path);
      return { source: tried, contents };
    } catch (error) {
      if (!hasCode(error, 'engineLocked')) await rm(workplace, { recursive: true, force: true });
      tried = await tried.alternativeAfter(error);
    }
  }
}

/** Resolves with whether the directory exists. @throws {BackupError} unless it is absent or empty. */
async function checkEmpty(path: string): Promise<boolean> {
  const names = await readdir(path).catch((cause: unknown) => {
    if (hasCode(cause, 'ENOENT')) return undefined;
    throw refusal(`cannot restore into ${path}: ${(cause as Error).message}`);
  });
  if (names?.some((name) => !ignored.includes(name)) !== true) return names !== undefined;
  throw refusal(`${path} is not empty, and a restore overwrites nothing; move it away, or name another directory`);
}

async function fill(directory: string, source: RestoreSource, options: RestoreBackupOptions): Promise<BackupContents> {
  const local = await openLocalDatabase(directory);
  const runtime = createSystemRuntime({ logger: silentLogger });
  const records = new ClusterRecords({ runtime, schedulerClient: local.schedulerClient, localStore: local.localStore });
  try {
    return await restoreBackup(source, { records, scheduler: local, clock: runtime.clock }, options);
  } finally {
    await records.close();
    await local.close();
  }
}

/** The marker goes last, since it says that all databases exist. */
async function moveUp(workplace: string): Promise<void> {
  const path = dirname(workplace);
  const names = await readdir(workplace);
  const isMarker = (name: string): boolean => name.startsWith(nodeFormats.markerName);
  for (const name of [...names.filter((one) => !isMarker(one)), ...names.filter(isMarker)]) {
    await renameDurably(join(workplace, name), join(path, name));
  }
  await rmdir(workplace);
  await syncDirectory(path);
}

function refusal(text: string): BackupError {
  return new BackupError('restoreRefused', text);
}
