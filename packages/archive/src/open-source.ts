import { stat } from 'node:fs/promises';
import type { Runtime } from '@flotilla/runtime';
import { formatTime } from '@flotilla/runtime';
import { ArchiveFiles, accessArchive } from './archive-files.ts';
import { type Environment, placeOf } from './archive-settings.ts';
import { BackupError } from './backup-error.ts';
import { ArchiveCatalog } from './read/archive-catalog.ts';
import { openArchiveAt } from './read/archive-source.ts';
import { type BackupFile, openBackup, streamBackup } from './restore/backup-file.ts';
import type { RestoreSource } from './restore/restore-source.ts';

/** What reading an archive needs. */
export interface ReadOptions {
  readonly keyFile?: string | undefined;
  readonly environment: Environment;
  readonly runtime: Runtime;
  readonly signal: AbortSignal;
}

/** Which moment of a source is read. */
export interface SourceOptions extends ReadOptions {
  /** A Unix time; the latest unless given. Only an archive takes one. */
  readonly atMs?: number | undefined;
  /** Whether a backup is opened whatever `atMs` says, because the caller finds that time among the backup's old versions. */
  readonly readsVersions?: boolean | undefined;
}

/** A backup that comes as a stream. `name` is for messages. */
export interface BackupStream {
  readonly name: string;
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** The clocks of two machines may differ by this much. */
const futureMarginMs = 60_000;

/**
 * Opens any source as the records of a backup: a backup's file, a pipe, a stream, or an archive in a directory or in S3 at some moment. The
 * caller closes it.
 *
 * @throws {BackupError}
 */
export async function openSource(source: string | BackupStream, options: SourceOptions): Promise<RestoreSource> {
  if (typeof source !== 'string') return ofFile(source.name, options, () => streamBackup(source.name, source.chunks));
  const { type, url } = placeOf(source);
  const isArchive = type === 's3' || (await stat(url).catch(() => undefined))?.isDirectory() === true;
  if (!isArchive) return ofFile(source, options, () => openBackup(source.startsWith('file:') ? url : source));
  const { atMs = Number.POSITIVE_INFINITY, runtime } = options;
  if (Number.isFinite(atMs) && atMs > runtime.clock.wallMs() + futureMarginMs) {
    throw new BackupError('noSuchTime', `${formatTime(atMs)} lies in the future`);
  }
  return openArchiveAt(await readCatalog(url, options), atMs);
}

/** Finds out what the archive in a directory or in S3 has. @throws {BackupError} */
export async function readCatalog(source: string, options: ReadOptions): Promise<ArchiveCatalog> {
  const { environment, keyFile, runtime, signal } = options;
  const { type, url } = placeOf(source);
  if (type === 'directory' && (await stat(url).catch(() => undefined))?.isDirectory() !== true) {
    throw new BackupError('invalidSetting', `${url} is no directory, and so holds no archive`);
  }
  const access = await accessArchive({ url, keyFile }, environment, runtime);
  return ArchiveCatalog.read(new ArchiveFiles(access, runtime, signal));
}

async function ofFile(
  name: string,
  { atMs, keyFile, readsVersions }: SourceOptions,
  open: () => Promise<BackupFile>,
): Promise<RestoreSource> {
  const file = await open();
  const isTimeTaken = atMs === undefined || readsVersions === true;
  if (isTimeTaken && keyFile === undefined) {
    return { ...file, isArchive: false, notes: [], alternativeAfter: (error) => Promise.reject(error) };
  }
  await file.close();
  const text = isTimeTaken
    ? `${name} is a backup, which is not encrypted; only an archive takes a key file`
    : `${name} is a backup of one moment, ${formatTime(file.header.timeMs)}; only an archive takes a time`;
  throw new BackupError('invalidSetting', text);
}
