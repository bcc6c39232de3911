// Applies the rules of `claim/opening.ts` of the archive to a real directory.
import { existsSync } from 'node:fs';
import { rm, rmdir } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { accessArchive, type DatabasePlace, type Opening, type PlaceContent, prepareOpening } from '@flotilla/archive';
import type { ArchiveSettings } from '@flotilla/archive/calls';
import { hasMarker, lockDirectory, unfinishedRestoreOf } from '@flotilla/engine';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { DirectoryTakenError, databaseNames, removeAll, restoreFrom } from './restore-directory.ts';
import { copyNoteName, noteUnusedCopy, unusedCopyIn } from './unused-copy.ts';

/** How the directory of a database with an archive is prepared. */
export interface PreparationOptions {
  readonly settings: ArchiveSettings;
  readonly restoresIfEmpty: boolean;
  readonly takeOver: string | undefined;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** Hear what a restore has to tell about its records, and why it waits. */
  readonly onRestoreNote: (note: string) => void;
  readonly onRestoreWait: (text: string) => void;
}

/** A directory on which a database may be opened. */
export interface PreparedDirectory extends Opening {
  /** Is called when the database begins to serve. */
  confirm(): Promise<void>;
  /** Is called when the archive has refused the database, which is closed again and has served nothing. Never rejects. */
  undo(): Promise<void>;
}

/** Asks the archive where the directory holds no database of its own, and restores where that is due. @throws {BackupError} */
export async function prepareDirectory(given: string, options: PreparationOptions): Promise<PreparedDirectory> {
  const { onRestoreNote, onRestoreWait: onWait, settings, signal = new AbortController().signal } = options;
  const path = resolve(given);
  const absent = absentFolders(path);
  const runtime = createSystemRuntime({ logger: silentLogger });
  const place: DatabasePlace = {
    name: path,
    content: () => contentOf(path),
    async restoreLatest() {
      try {
        const restoring = { keyFile: settings.keyFile, isForOpen: true, onWait, runtime, signal };
        const { source } = await restoreFrom(settings.url, path, restoring);
        for (const note of source.notes) onRestoreNote(note);
        return true;
      } catch (error) {
        if (error instanceof DirectoryTakenError) return false;
        throw error;
      }
    },
  };
  const access = await accessArchive(settings, process.env, runtime);
  const opening = await prepareOpening(place, { ...options, access, runtime, signal });
  const known = await unusedCopyIn(path);
  const undo = async (): Promise<void> => {
    if (!opening.isFresh && known === undefined) return;
    // Another process that shares the directory may have opened it since.
    const unlock = await lockDirectory(join(path, 'kv'));
    try {
      if (opening.isFresh) await removeAll(path, databaseNames.slice(1));
      else if (known !== undefined && existsSync(join(path, copyNoteName))) await noteUnusedCopy(path, known);
    } finally {
      unlock();
    }
    if (!opening.isFresh) return;
    await removeAll(path, ['kv']);
    for (const folder of absent) await rmdir(folder);
  };
  return {
    ...opening,
    confirm: () => rm(join(path, copyNoteName), { force: true }),
    undo: () => undo().catch(() => {}),
  };
}

async function contentOf(path: string): Promise<PlaceContent> {
  if (unfinishedRestoreOf(path) !== undefined) return { type: 'halfRestored' };
  const known = await unusedCopyIn(path);
  if (known !== undefined) return { type: 'unusedCopy', known };
  const hasDatabase = hasMarker(path) || [...databaseNames, 'raft'].some((name) => existsSync(join(path, name)));
  return { type: hasDatabase ? 'database' : 'nothing' };
}

/** A path and those of its folders that do not exist, the innermost first. */
function absentFolders(path: string): string[] {
  return existsSync(path) || path === dirname(path) ? [] : [path, ...absentFolders(dirname(path))];
}
