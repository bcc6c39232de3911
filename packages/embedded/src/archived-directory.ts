// Applies the rules of `ownership/opening.ts` of the archive to a real directory.
import { existsSync } from 'node:fs';
import { rmdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { accessArchive, type DatabasePlace, type Opening, type PlaceContent, prepareOpening } from '@flotilla/archive';
import type { ArchiveSettings } from '@flotilla/archive/calls';
import { hasMarker, lockDirectory, restoreNames, unfinishedRestoreOf } from '@flotilla/engine';
import { createSystemRuntime, silentLogger } from '@flotilla/runtime';
import { absentFolders, DirectoryTakenError, databaseNames, removeAll, restoreFrom } from './restore-directory.ts';
import { noteUnusedCopy, unusedCopyIn } from './unused-copy.ts';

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
  /** Is called when the archive has refused the database, which is closed again and has served nothing. Never rejects. */
  undo(): Promise<void>;
}

const nodeNames = ['MEMBERS', 'MEMBERS.copy', 'history'];

/** Asks the archive where the directory holds no database of its own, and restores where that is due. @throws {BackupError} */
export async function prepareDirectory(given: string, options: PreparationOptions): Promise<PreparedDirectory> {
  const { onRestoreNote, onRestoreWait: onWait, settings, signal = new AbortController().signal } = options;
  const path = resolve(given);
  // A folder of the user's may have the name of a node's.
  const absent = { folders: absentFolders(path), names: nodeNames.filter((name) => !existsSync(join(path, name))) };
  const runtime = createSystemRuntime({ logger: silentLogger });
  let hasMadeCopy = false;
  const place: DatabasePlace = {
    name: path,
    content: () => contentOf(path),
    async restoreLatest(content) {
      const replacesFileId = content.type === 'unusedCopy' ? content.known.fileId : undefined;
      try {
        const restoring = { keyFile: settings.keyFile, isForOpen: true, replacesFileId, onWait, runtime, signal };
        const { source } = await restoreFrom(settings.url, path, restoring);
        hasMadeCopy ||= replacesFileId === undefined;
        for (const note of source.notes) onRestoreNote(note);
        return true;
      } catch (error) {
        if (error instanceof DirectoryTakenError) return false;
        throw error;
      }
    },
  };
  const access = await accessArchive(settings, process.env, runtime);
  const opening = await prepareOpening(place, { ...options, access, runtime, signal }).catch(async (error: unknown) => {
    if (hasMadeCopy && (await unusedCopyIn(path)) !== undefined) await removeDatabase(path, absent).catch(() => {});
    throw error;
  });
  const known = await unusedCopyIn(path);
  if (known !== undefined && options.restoresIfEmpty) await noteUnusedCopy(path, known, true).catch(() => {});
  const undo = async (): Promise<void> => {
    if (opening.isFresh) return removeDatabase(path, absent);
    if (known === undefined || !existsSync(join(path, restoreNames.unused))) return;
    await whileLocked(path, () => noteUnusedCopy(path, known));
  };
  return { ...opening, undo: () => undo().catch(() => {}) };
}

/** Removes a database that has served nothing, with what a node has added, and the folders that were made for it. */
async function removeDatabase(path: string, absent: Record<'folders' | 'names', readonly string[]>): Promise<void> {
  const names = [...absent.names, ...databaseNames.filter((name) => name !== 'kv')];
  await whileLocked(path, () => removeAll(path, names));
  await removeAll(path, ['kv']);
  for (const folder of absent.folders) await rmdir(folder);
}

/** @throws {EngineError} if another process that shares the directory has opened the database. */
async function whileLocked(path: string, work: () => Promise<void>): Promise<void> {
  const unlock = await lockDirectory(join(path, 'kv'));
  await work().finally(unlock);
}

async function contentOf(path: string): Promise<PlaceContent> {
  if (unfinishedRestoreOf(path) !== undefined) return { type: 'halfRestored' };
  const known = await unusedCopyIn(path);
  if (known !== undefined) return { type: 'unusedCopy', known };
  const hasDatabase = hasMarker(path) || [...databaseNames, 'raft'].some((name) => existsSync(join(path, name)));
  return { type: hasDatabase ? 'database' : 'nothing' };
}
