import type { Opening } from '@flotilla/archive';
import {
  ArchiveCalls,
  type ArchiveSettings,
  archiveWarningCodes,
  BackupError,
  checkedSettings,
} from '@flotilla/archive/calls';
import { CancelledError } from '@flotilla/client';
import type { ClusterReach } from '@flotilla/client/routing';
import type { PreparedDirectory } from '@flotilla/embedded/archived';
import {
  asMilliseconds,
  createSystemRuntime,
  hasCode,
  isUrl,
  optionCheck,
  parseDuration,
  silentLogger,
} from '@flotilla/runtime';
import type { ArchiveOptions } from './archive-options.ts';
import { warnOfRestoreNote, warnOfRestoreWait } from './restore-warnings.ts';

type Close = () => Promise<void>;

const checkOptions = optionCheck<ArchiveOptions>('open.archive', {
  url: true,
  keep: true,
  keyFile: true,
  interval: true,
  restore: true,
  takeOver: true,
});
/** The writer itself gives up on a target that fails. This limit is for a first full backup that goes on and on. */
const maxCloseMs = 600_000;

/** Reads the option `archive` of `open`. @throws {TypeError}; {BackupError} `invalidSetting`. */
export function archiveOf(
  archive: string | URL | ArchiveOptions,
  directory: string | undefined,
  timeoutMs: number,
): DatabaseArchive {
  if (directory === undefined) throw new TypeError("archive needs a directory, as in open('./data', { archive })");
  const options: ArchiveOptions = typeof archive === 'string' || isUrl(archive) ? { url: archive } : archive;
  const { interval, keep, keyFile, restore, takeOver, url } = options ?? {};
  if (typeof url !== 'string' && !isUrl(url)) {
    throw new TypeError("archive must be a directory, 's3://bucket/prefix', or { url } with one of them");
  }
  checkOptions(options);
  const keepMs = durationOf('archive.keep', keep, "'12h' or '7d'");
  const intervalMs = durationOf('archive.interval', interval, "'10s'");
  if ('keyFile' in options && typeof keyFile !== 'string')
    throw new TypeError(
      `archive.keyFile must be a path, got ${typeof keyFile}; leave it out for an archive in the clear`,
    );
  if (restore !== undefined && restore !== 'ifEmpty') throw new TypeError("archive.restore must be 'ifEmpty'");
  if (takeOver !== undefined && typeof takeOver !== 'string')
    throw new TypeError(
      "archive.takeOver must be the name that a warning or an error has given, such as '3f2a9c1e-57'",
    );
  const given = { url: String(url), keepMs, keyFile, intervalMs, answersKnocks: restore !== undefined };
  return new DatabaseArchive(directory, checkedSettings(given, directory), timeoutMs, takeOver);
}

function durationOf(name: string, given: unknown, examples: string): number | undefined {
  if (given === undefined) return undefined;
  const durationMs = typeof given === 'string' ? parseDuration(given) : asMilliseconds(name, given, TypeError);
  // A number would leave its unit open.
  if (typeof given !== 'number' && typeof durationMs === 'number' && durationMs >= 0) return durationMs;
  throw new TypeError(`${name} must be a duration such as ${examples}`);
}

/** The archive that a program has named. Another process may be the one that writes it: the holder of a shared directory, or another node. */
export class DatabaseArchive {
  readonly settings: ArchiveSettings;
  readonly timeoutMs: number;
  readonly directory: string;
  readonly #takeOver: string | undefined;
  #prepared: PreparedDirectory | undefined;

  constructor(directory: string, settings: ArchiveSettings, timeoutMs: number, takeOver: string | undefined) {
    this.settings = settings;
    this.timeoutMs = timeoutMs;
    this.directory = directory;
    this.#takeOver = takeOver;
  }

  /** Only such a database answers knocks. */
  get restoresIfEmpty(): boolean {
    return this.settings.answersKnocks === true;
  }

  /** What the writer has to know of the opening. */
  get acquiring(): Opening & { readonly takeOver: string | undefined } {
    const { isFresh = false, isUnused = false, silentFileId } = this.#prepared ?? {};
    return { isFresh, isUnused, silentFileId, takeOver: this.#takeOver };
  }

  /**
   * Prepares the directory, and opens the database on it. If the archive refuses the database, the directory is as it was.
   *
   * @throws {BackupError}; what `open` throws.
   */
  async around<Opened>(open: () => Promise<Opened>, signal: AbortSignal | undefined): Promise<Opened> {
    const { prepareDirectory } = await import('@flotilla/embedded/archived');
    const { restoresIfEmpty, settings, timeoutMs } = this;
    const { clock } = createSystemRuntime({ logger: silentLogger });
    const endMs = clock.monotonicMs() + timeoutMs;
    const listeners = { onRestoreNote: warnOfRestoreNote, onRestoreWait: warnOfRestoreWait };
    const options = { settings, restoresIfEmpty, takeOver: this.#takeOver, timeoutMs, signal, ...listeners };
    while (true) {
      const prepared = await prepareDirectory(this.directory, options).catch((cause: unknown) => {
        throw signal?.aborted ? new CancelledError('the caller gave up', { cause: signal.reason }) : cause;
      });
      this.#prepared = prepared;
      try {
        return await open();
      } catch (error) {
        if ((error as Error).name === 'BackupError') await prepared.undo();
        // Another instance has been quicker, and is waited for as any former one.
        const hasLostRace = restoresIfEmpty && prepared.isFresh && hasCode(error, 'archiveInUse');
        if (!hasLostRace || clock.monotonicMs() >= endMs) throw error;
      }
    }
  }

  /**
   * Starts the archive in the cluster of a node inside the program. Resolves with the `close` of the database.
   *
   * @throws {BackupError} or {ClientError}, after `close`.
   */
  async startInCluster(reach: ClusterReach, signal: AbortSignal | undefined, closeNode: Close): Promise<Close> {
    // The node has less patience with the archive than `completedBefore`, whose verdict counts.
    const close = (): Promise<void> =>
      closeNode().catch((error: unknown) => {
        if (!hasCode(error, 'archiveIncomplete')) throw error;
      });
    try {
      using calls = new ArchiveCalls(reach);
      const { isFresh, isUnused, takeOver } = this.acquiring;
      const status = await calls.start(this.settings, { isUnattended: true, allowsOutage: !isFresh, takeOver, signal });
      if (status === undefined) return closeNode;
      // On a disk that does not last, a write is safe only once the new chain has its full backup.
      if (isUnused && this.restoresIfEmpty) await calls.flush({ timeoutMs: maxCloseMs, signal });
      return this.completedBefore(reach, close);
    } catch (error) {
      await close();
      throw error;
    }
  }

  /** Warns if the holder of a shared directory does not write this archive. */
  async checkHolder(reach: ClusterReach): Promise<void> {
    const { url } = this.settings;
    using calls = new ArchiveCalls(reach);
    const status = await calls.status({ timeoutMs: this.timeoutMs }).catch(() => undefined);
    if (status?.url === url) return;
    const text = `The process that holds the shared directory does not write the archive ${url}; give each process the same option`;
    process.emitWarning(text, { type: 'FlotillaWarning', code: archiveWarningCodes.behind });
  }

  /** A `close` that first waits until the archive has this process's writes. If it has not, that `close` rejects when all is closed. */
  completedBefore(reach: ClusterReach, close: Close): Close {
    return () => this.#complete(reach).finally(close);
  }

  async #complete(reach: ClusterReach): Promise<void> {
    const { url } = this.settings;
    using calls = new ArchiveCalls(reach);
    try {
      // A database that does not answer is not waited for as long as an upload is.
      const isWritten = (await calls.status({ timeoutMs: this.timeoutMs })) !== undefined;
      const flushed = await calls.flush({ timeoutMs: isWritten ? maxCloseMs : this.timeoutMs });
      if (flushed?.url !== url) throw new Error('no process writes it');
    } catch (cause) {
      if (cause instanceof BackupError) throw cause;
      const text = `the archive ${url} may lack the last writes: ${(cause as Error).message}`;
      throw new BackupError('archiveUnavailable', text, { cause });
    }
  }
}
