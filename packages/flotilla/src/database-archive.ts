import { ArchiveCalls, type ArchiveSettings, checkedSettings, defaultKeepMs } from '@flotilla/archive/calls';
import type { ClusterReach } from '@flotilla/client/routing';
import { optionCheck, parseDuration } from '@flotilla/runtime';
import type { ArchiveOptions } from './archive-options.ts';

type Close = () => Promise<void>;

const checkOptions = optionCheck<ArchiveOptions>('open.archive', { url: true, keep: true, keyFile: true });
/** The writer itself gives up on a target that fails. This limit is for a first full backup that goes on and on. */
const maxCloseMs = 600_000;

/** Reads the option `archive` of `open`. @throws {TypeError}; {BackupError} `invalidSetting`. */
export function archiveOf(
  archive: string | URL | ArchiveOptions,
  directory: string | undefined,
  timeoutMs: number,
): DatabaseArchive {
  if (directory === undefined) throw new TypeError("archive needs a directory, as in open('./data', { archive })");
  const options: ArchiveOptions = typeof archive === 'string' || archive instanceof URL ? { url: archive } : archive;
  const { keep, keyFile, url } = options ?? {};
  if (typeof url !== 'string' && !(url instanceof URL)) {
    throw new TypeError("archive must be a directory, 's3://bucket/prefix', or { url } with one of them");
  }
  checkOptions(options);
  const keepMs = keep === undefined ? defaultKeepMs : typeof keep === 'string' ? parseDuration(keep) : undefined;
  if (keepMs === undefined) throw new TypeError("archive.keep must be a duration such as '12h' or '7d'");
  if (keyFile !== undefined && typeof keyFile !== 'string') throw new TypeError('archive.keyFile must be a path');
  return new DatabaseArchive(checkedSettings({ url: String(url), keepMs, keyFile }, directory), timeoutMs);
}

/** The archive that a program has named. Another process may be the one that writes it: the holder of a shared directory, or another node. */
export class DatabaseArchive {
  readonly settings: ArchiveSettings;
  readonly timeoutMs: number;

  constructor(settings: ArchiveSettings, timeoutMs: number) {
    this.settings = settings;
    this.timeoutMs = timeoutMs;
  }

  /** Starts the archive in the cluster of a node inside the program. @throws {BackupError} or {ClientError}, after `close`. */
  async startInCluster(reach: ClusterReach, signal: AbortSignal | undefined, close: Close): Promise<void> {
    try {
      using calls = new ArchiveCalls(reach);
      await calls.start(this.settings, { allowsOutage: true, signal });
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
    process.emitWarning(text, { type: 'FlotillaWarning', code: 'FLOTILLA_ARCHIVE_BEHIND' });
  }

  /** A `close` that first waits until the archive has this process's writes, or warns that it has not. */
  completedBefore(reach: ClusterReach, close: Close): Close {
    return () => this.#complete(reach).then(close);
  }

  async #complete(reach: ClusterReach): Promise<void> {
    using calls = new ArchiveCalls(reach);
    try {
      // A database that does not answer is not waited for as long as an upload is.
      if ((await calls.status({ timeoutMs: this.timeoutMs })) === undefined) throw new Error('no process writes it');
      await calls.flush({ timeoutMs: maxCloseMs });
    } catch (error) {
      const text = `The archive ${this.settings.url} may lack the last writes: ${(error as Error).message}`;
      process.emitWarning(text, { type: 'FlotillaWarning', code: 'FLOTILLA_ARCHIVE_INCOMPLETE' });
    }
  }
}
