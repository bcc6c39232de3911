import { CancelledError } from '@flotilla/client';
import {
  asDate,
  createSystemRuntime,
  isUrl,
  optionCheck,
  parseDuration,
  parseTime,
  silentLogger,
  type TemporalInstant,
} from '@flotilla/runtime';
import { directoryOf } from './directory-argument.ts';
import { warnOfRestoreNote, warnOfRestoreWait } from './restore-warnings.ts';

/** How far a restore has come. */
export interface RestoreProgress {
  readonly records: number;
  readonly bytes: number;
  /** An estimate of the whole size; `undefined` for a pipe. */
  readonly totalBytes: number | undefined;
}

/** Which moment is restored, and how the restore is followed and stopped. */
export interface RestoreOptions {
  /**
   * A moment of an archive: a `Date`, an ISO time with its zone, or a duration ago such as `'20m'`. Defaults to the latest. A backup's
   * file has one moment, and takes none.
   */
  readonly at?: Date | TemporalInstant | string | undefined;
  /** The key file of an encrypted archive. */
  readonly keyFile?: string | undefined;
  /** Makes a copy that never writes the archive of the database that it comes from, whatever options it is opened with. */
  readonly trial?: boolean | undefined;
  /** Gives the restore up; the directory is left as it was. */
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: ((progress: RestoreProgress) => void) | undefined;
}

/** What a restore has brought back. */
export interface RestoreResult {
  /** The moment that the database shows. It is earlier than `at` if the archive has nothing later, or a note tells of a wrong clock. */
  readonly at: Date;
  /** The records of all kinds of keys. */
  readonly records: number;
  /** What is not as of that moment, such as raw keys. Each note is also a warning of the process. */
  readonly notes: readonly string[];
}

const checkOptions = optionCheck<RestoreOptions>('restore', {
  at: true,
  keyFile: true,
  trial: true,
  signal: true,
  onProgress: true,
});

/**
 * Makes the directory of a database, for `open`, from an archive or from the file of a backup. The directory must be absent or empty, and
 * the database appears there once it is whole. A restore that was killed, or that its target has failed, goes on when it is called again.
 *
 * @param source `s3://bucket/prefix`, the directory of an archive, or the file of a backup.
 * @throws {FlotillaError} with a code of backups, such as `noSuchTime`, `backupDamaged` or `restoreRefused`; or `cancelled`.
 * @throws {TypeError} or {RangeError} for an argument that is none of the above.
 */
export async function restore(
  source: string | URL,
  directory: string | URL,
  options: RestoreOptions = {},
): Promise<RestoreResult> {
  checkOptions(options);
  const { at, keyFile, onProgress, signal: caller, trial: isTrial = false } = options;
  if (typeof source !== 'string' && !isUrl(source)) {
    throw new TypeError("the source must be a path or a URL, as in restore('s3://bucket/shop', './data')");
  }
  const path = directory === undefined ? undefined : directoryOf(directory);
  if (path === undefined) throw new TypeError("restore needs a directory, as in restore('s3://bucket/shop', './data')");
  if (keyFile !== undefined && typeof keyFile !== 'string') throw new TypeError('keyFile must be a path');
  if (typeof isTrial !== 'boolean') throw new TypeError(`trial must be true or false; got ${typeof isTrial}`);
  const runtime = createSystemRuntime({ logger: silentLogger });
  const atMs = at === undefined ? undefined : timeOf(asDate(at), runtime.clock.wallMs());
  const signal = caller ?? new AbortController().signal;
  // A program that only connects does not load the engine.
  const { restoreFrom } = await import('@flotilla/embedded/restore');
  try {
    const agoMs = typeof at === 'string' ? parseDuration(at) : undefined;
    const reading = { atMs, agoMs, keyFile, onWait: warnOfRestoreWait, runtime, signal };
    const restored = await restoreFrom(String(source), path, { ...reading, isTrial, onProgress });
    const { header, notes } = restored.source;
    for (const note of notes) warnOfRestoreNote(note);
    return { at: new Date(header.timeMs), records: restored.contents.pairs, notes };
  } catch (error) {
    throw signal.aborted
      ? new CancelledError('the caller gave up; nothing was restored', { cause: signal.reason })
      : error;
  }
}

function timeOf(at: Date | string, nowMs: number): number {
  const timeMs = typeof at === 'string' ? parseTime(at, nowMs).getTime() : (at as Partial<Date> | null)?.getTime?.();
  if (timeMs !== undefined && Number.isFinite(timeMs)) return timeMs;
  throw new TypeError(
    "at must be a valid Date, a time such as '2027-01-05T14:03:00Z', or a duration ago such as '20m'",
  );
}
