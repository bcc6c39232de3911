import { stat } from 'node:fs/promises';
import type { Runtime } from '@flotilla/runtime';
import { formatDuration, formatTime } from '@flotilla/runtime';
import { ArchiveFiles, accessArchive, briefPatience, type Patience } from './archive-files.ts';
import { type Environment, placeOf } from './archive-settings.ts';
import { BackupError } from './backup-error.ts';
import { ArchiveCatalog } from './read/archive-catalog.ts';
import { openArchiveAt } from './read/archive-source.ts';
import { clockMarginMs } from './read/restore-plan.ts';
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
  /** The duration that `atMs` was given as, if it was. A restore that is run again with the same duration keeps its first moment. */
  readonly agoMs?: number | undefined;
  /** Hears why the source waits, once for each outage of an archive's target. */
  readonly onWait?: ((text: string) => void) | undefined;
  /** Whether a backup is opened whatever `atMs` says, because the caller finds that time among the backup's old versions. */
  readonly readsVersions?: boolean | undefined;
}

/** A backup that comes as a stream. `name` is for messages. */
export interface BackupStream {
  readonly name: string;
  readonly chunks: AsyncIterable<Uint8Array>;
}

/** A restore outlasts an outage of this length, and tells of one that has lasted for some seconds. */
const outageMs = 600_000;
const tellAfterMs = 3_000;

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
  const { agoMs, atMs = Number.POSITIVE_INFINITY, runtime } = options;
  const nowMs = runtime.clock.wallMs();
  if (Number.isFinite(atMs) && atMs > nowMs + clockMarginMs) {
    throw new BackupError('noSuchTime', `${formatTime(atMs)} lies in the future`);
  }
  return openArchiveAt(await readCatalog(url, options, restorePatience(options)), { atMs, agoMs, nowMs });
}

/** How a restore waits for its target. */
export function restorePatience({ onWait, runtime }: Pick<SourceOptions, 'onWait' | 'runtime'>): Patience {
  let toldMs = Number.NEGATIVE_INFINITY;
  const onFailure = ({ message }: BackupError, failingMs: number): void => {
    const nowMs = runtime.clock.monotonicMs();
    // The calls that were under way then have met the same outage.
    if (failingMs < tellAfterMs || nowMs - failingMs <= toldMs) return;
    toldMs = nowMs;
    onWait?.(`${message}; the restore waits for up to ${formatDuration(outageMs)}`);
  };
  return { forMs: outageMs, atFirstMs: briefPatience.forMs, onFailure };
}

/** Finds out what the archive in a directory or in S3 has. @throws {BackupError} */
export async function readCatalog(source: string, options: ReadOptions, patience?: Patience): Promise<ArchiveCatalog> {
  const { environment, keyFile, runtime, signal } = options;
  const { type, url } = placeOf(source);
  if (type === 'directory' && (await stat(url).catch(() => undefined))?.isDirectory() !== true) {
    throw new BackupError('invalidSetting', `${url} is no directory, and so holds no archive`);
  }
  const access = await accessArchive({ url, keyFile }, environment, runtime);
  return ArchiveCatalog.read(new ArchiveFiles(access, runtime, signal, patience));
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
