// A database is restored in a workplace, and moves to its directory once it is whole. Until then nothing opens the directory
// (`unfinished-restore.ts` of the engine). A restore that was killed, or that its target has failed, leaves the workplace to the next run:
//
//   WANTED   what the first run was asked for, before it has read anything
//   db/      the database, whose mark tells how far the restore has come
//   files/   the files that were fetched from a server
//   MOVING   exists while the database is being moved, so all files of a database in the directory are the restore's own

import { existsSync } from 'node:fs';
import { readdir, readFile, rm, rmdir, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import {
  type BackupContents,
  BackupError,
  ClusterRecords,
  openSource,
  type RestoreBackupOptions,
  type RestoreSource,
  restoreBackup,
  resumedSource,
  type SourceOptions,
} from '@flotilla/archive';
import { keepNodeDirectoryPrivate, lockDirectory, nodeFormats, restoreNames, type Unlock } from '@flotilla/engine';
import {
  createSystemRuntime,
  hasCode,
  makeDirectoryDurably,
  renameDurably,
  silentLogger,
  syncDirectory,
} from '@flotilla/runtime';
import { sessionFileName, upkeepFileName } from '@flotilla/server';
import { openLocalDatabase } from './local-database.ts';
import { noteUnusedCopy, unusedCopyIn } from './unused-copy.ts';

/** What a directory was restored from. The source is another than the given one if that was damaged, or an earlier run had chosen it. */
export interface RestoredDirectory {
  readonly source: RestoreSource;
  readonly contents: BackupContents;
}

/** How a directory is made. */
export interface DirectoryOptions
  extends Pick<RestoreBackupOptions, 'isTrial' | 'onNote' | 'onProgress' | 'signal'>,
    Pick<SourceOptions, 'agoMs' | 'atMs'> {
  /** Whether `open` restores by itself. It leaves files alone that are no database's, and ends no other restore. */
  readonly isForOpen?: boolean | undefined;
  /** The last file that an unused copy knows, if the directory holds one and that copy is to be replaced. */
  readonly replacesFileId?: string | undefined;
}

/** The files and folders of a database that `open` has made. The marker comes last, since it says that all others exist. */
export const databaseNames: readonly string[] = [
  ...['kv', 'log', 'scheduler', 'snapshots', sessionFileName, upkeepFileName, restoreNames.unused],
  ...[`${nodeFormats.markerName}.copy`, nodeFormats.markerName],
];
const wantedName = 'WANTED';
/** A file system that has just been made has the second folder. */
const ignored: readonly string[] = [restoreNames.workplace, 'lost+found'];

/** Another process is restoring into the directory, or has made a database there. */
export class DirectoryTakenError extends BackupError {
  constructor(text: string) {
    super('restoreRefused', text);
  }
}

/** Opens a backup or an archive, with the variables of this process, and makes a directory from it as `restoreDirectory` does. */
export function restoreFrom(
  name: string,
  directory: string,
  options: Omit<SourceOptions, 'environment'> & DirectoryOptions,
): Promise<RestoredDirectory> {
  return restoreDirectory(
    (atMs) => openSource(name, { ...options, atMs, environment: process.env }),
    directory,
    options,
  );
}

/**
 * Makes the directory of a database from the source that `open` gives for a time. The directory must be absent or empty. After a failure it
 * is as it was, except that the work stays if the archive's target has failed. A source that is given in the place of `open` stays the caller's to close.
 *
 * @throws {BackupError}; {EngineError} when the directory cannot be written to; the reason of the signal.
 */
export async function restoreDirectory(
  open: ((atMs: number | undefined) => Promise<RestoreSource>) | RestoreSource,
  given: string,
  options: DirectoryOptions,
): Promise<RestoredDirectory> {
  const path = resolve(given);
  await checkFree(path, options);
  // A directory that exists may be a mount, which cannot be replaced.
  const exists = existsSync(path);
  const workplace = exists ? join(path, restoreNames.workplace) : path + restoreNames.workplace;
  const database = join(workplace, 'db');
  const parents = absentFolders(dirname(workplace));
  await makeDirectoryDurably(workplace).catch((cause: Error) => {
    throw new BackupError('restoreRefused', `cannot restore into ${path}: ${cause.message}`, { cause });
  });
  const unlock = await lock(workplace, `another restore into ${path} is under way`);
  // A mistake in the arguments of a second run must not undo the first.
  let keepsWork = existsSync(join(workplace, wantedName));
  let source: RestoreSource | undefined;
  try {
    // Another restore may have ended before the lock was taken.
    await checkFree(path, options);
    await undoMove(workplace, path);
    const atMs = await noteWanted(workplace, options);
    source = typeof open === 'function' ? await open(atMs) : open;
    keepsWork = false;
    source.archive?.keepFilesIn(join(workplace, 'files'));
    const restored = await fillAnyhow(database, source, options);
    const { known } = restored.source.archive ?? {};
    if (known?.copyOf === 'latest' && options.isTrial !== true) await noteUnusedCopy(database, known);
    await checkFree(path, options);
    if (exists) await moveUp(workplace, path, options);
    else await renameDurably(database, path);
    return restored;
  } catch (error) {
    const isOutage = source !== undefined && hasCode(error, 'archiveUnavailable', 'archiveDenied');
    keepsWork ||= isOutage || existsSync(join(workplace, restoreNames.moving));
    throw error;
  } finally {
    if (source !== open) await source?.close();
    if (!keepsWork) await removeAll(workplace, ['db', 'files']);
    unlock();
    if (!keepsWork) await rm(workplace, { recursive: true, force: true });
    for (const folder of parents) await rmdir(folder).catch(() => {});
  }
}

/** A path and those of its folders that do not exist, the innermost first. */
export function absentFolders(path: string): string[] {
  return existsSync(path) || path === dirname(path) ? [] : [path, ...absentFolders(dirname(path))];
}

/** Removes some entries of a directory, the last one first. */
export async function removeAll(directory: string, names: readonly string[]): Promise<void> {
  for (const name of names.toReversed()) await rm(join(directory, name), { recursive: true, force: true });
}

/** Notes what is wanted, and resolves with the time to restore. The same duration ago means the time that it meant in an earlier run. */
async function noteWanted(workplace: string, options: DirectoryOptions): Promise<number | undefined> {
  const path = join(workplace, wantedName);
  const { agoMs, atMs, isForOpen = false, isTrial = false } = options;
  const earlier: Pick<DirectoryOptions, 'agoMs' | 'atMs' | 'isTrial'> = await readFile(path, 'utf8')
    .then(JSON.parse)
    .catch(() => ({}));
  if (isForOpen && (earlier.atMs !== undefined || earlier.isTrial === true)) {
    const text = `the restore of an earlier moment or a trial was begun in ${workplace}; run that restore again`;
    throw new BackupError('restoreRefused', text);
  }
  if (agoMs !== undefined && agoMs === earlier.agoMs) return earlier.atMs;
  await writeFile(path, JSON.stringify({ agoMs, atMs, isTrial }));
  return atMs;
}

/** @throws {BackupError} unless the directory can take a database. */
async function checkFree(path: string, { isForOpen = false, replacesFileId }: DirectoryOptions): Promise<void> {
  const names = await readdir(path).catch((cause: unknown) => {
    if (hasCode(cause, 'ENOENT')) return [];
    throw new BackupError('restoreRefused', `cannot restore into ${path}: ${(cause as Error).message}`);
  });
  const isMoving = existsSync(join(path, restoreNames.workplace, restoreNames.moving));
  const hasDatabase = !isMoving && names.some((name) => databaseNames.includes(name));
  const hasOthers = names.some((name) => !databaseNames.includes(name) && !ignored.includes(name));
  const isReplaced = replacesFileId !== undefined && (await unusedCopyIn(path))?.fileId === replacesFileId;
  if ((!hasDatabase || isReplaced) && (!hasOthers || isForOpen)) return;
  throw new DirectoryTakenError(
    `${path} is not empty, and a restore overwrites nothing; move it away, or name another directory`,
  );
}

function lock(directory: string, refusal: string): Promise<Unlock> {
  return lockDirectory(directory).catch((error: unknown) => {
    // The other process may have just removed the directory.
    throw hasCode(error, 'engineLocked', 'ENOENT') ? new DirectoryTakenError(refusal) : error;
  });
}

/** Clears what a run has left that was killed while it moved its database. */
async function undoMove(workplace: string, path: string): Promise<void> {
  if (!existsSync(join(workplace, restoreNames.moving))) return;
  await removeAll(path, databaseNames);
  await syncDirectory(path);
  await removeAll(workplace, [restoreNames.moving, 'db']);
}

/** Goes on with the database of an earlier run if that can be done, and otherwise begins anew. */
async function fillAnyhow(
  database: string,
  source: RestoreSource,
  options: DirectoryOptions,
): Promise<RestoredDirectory> {
  for (let tried = source; ;) {
    const isBegun = existsSync(database);
    try {
      const restored = await fill(database, tried, options, isBegun);
      if (restored !== undefined) return restored;
    } catch (error) {
      tried = await tried.alternativeAfter(error);
    }
    await rm(database, { recursive: true, force: true });
  }
}

/** Resolves with `undefined` if the database that was begun is of no use. */
async function fill(
  database: string,
  given: RestoreSource,
  options: DirectoryOptions,
  isBegun: boolean,
): Promise<RestoredDirectory | undefined> {
  const local = await openLocalDatabase(database).catch((error: unknown) => {
    if (!isBegun) throw error;
  });
  if (local === undefined) return undefined;
  const runtime = createSystemRuntime({ logger: silentLogger });
  const records = new ClusterRecords({ runtime, schedulerClient: local.schedulerClient, localStore: local.localStore });
  try {
    const mark = isBegun ? await records.restoreMark(options.signal) : undefined;
    const source = isBegun ? await resumedSource(given, mark) : given;
    // Whoever asks for the latest state again gets what has come since. The files that were fetched still serve.
    if (source === undefined || (options.atMs === undefined && source !== given)) return undefined;
    const contents = await restoreBackup(source, { records, scheduler: local, clock: runtime.clock }, options);
    return { source, contents };
  } finally {
    await records.close();
    await local.close();
  }
}

async function moveUp(workplace: string, path: string, options: DirectoryOptions): Promise<void> {
  const kv = join(path, 'kv');
  // Nothing may open an unused copy between the last look at it and the file that stops every opening.
  const unlock = existsSync(kv) ? await lock(kv, `the database in ${path} has been opened`) : undefined;
  try {
    await checkFree(path, options);
    await writeFile(join(workplace, restoreNames.moving), '');
    await syncDirectory(workplace);
  } finally {
    unlock?.();
  }
  await removeAll(path, databaseNames);
  await keepNodeDirectoryPrivate(path);
  const database = join(workplace, 'db');
  for (const name of databaseNames.filter((one) => existsSync(join(database, one)))) {
    await renameDurably(join(database, name), join(path, name));
  }
  await rm(join(workplace, restoreNames.moving));
  await syncDirectory(workplace);
}
