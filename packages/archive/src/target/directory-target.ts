import { constants } from 'node:fs';
import { copyFile, link, mkdir, readdir, readFile, rm, rmdir, stat, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import {
  Deadline,
  hasCode,
  makeDirectoryDurably,
  type Runtime,
  Semaphore,
  syncDirectory,
  syncFile,
  untilAborted,
} from '@flotilla/runtime';
import { BackupError } from '../backup-error.ts';
import { type ArchiveTarget, type NamePage, requestTimeoutMs } from './archive-target.ts';

/** Files are written here before they get their names. */
const unfinishedFolder = 'unfinished';
const unfinishedName = /^\d+\.tmp$/;
const abandonedAfterMs = 3_600_000;
const namesPerPage = 1_000;
/** A file is read in one call, and may be of the largest size. */
const readTimeoutMs = requestTimeoutMs(8 * 1024 * 1024);
/** How file systems without hard links refuse one. */
const noLinkCodes = ['EPERM', 'ENOTSUP', 'EOPNOTSUPP', 'ENOSYS', 'EISDIR'];

/**
 * By directory. A call on a mount that hangs keeps one of the four threads that the database needs too. So it holds its permit until it has
 * really ended, also for a later target on the same directory.
 */
const callsUnderWay = new Semaphore<string>(2);

/** An archive in a directory, which may be a mount of another machine. The files are private to their owner. */
export class DirectoryTarget implements ArchiveTarget {
  readonly url: string;
  readonly isFreeOfCharge = true;
  readonly #runtime: Runtime;

  /** `path` is absolute. */
  constructor(path: string, runtime: Runtime) {
    this.url = path;
    this.#runtime = runtime;
  }

  prepare(signal: AbortSignal): Promise<void> {
    return this.#attempt('make', signal, requestTimeoutMs(0), async () => {
      if (await isBlockedByFile(this.url)) {
        throw new BackupError(
          'invalidSetting',
          `the archive ${this.url} must be a directory, but a file is in its way`,
        );
      }
      await makeDirectoryDurably(this.url);
      const folder = join(this.url, unfinishedFolder);
      for (const { name } of await this.#entriesOf(folder)) {
        const found = unfinishedName.test(name) ? await stat(join(folder, name)).catch(() => undefined) : undefined;
        const isAbandoned = found !== undefined && this.#runtime.clock.wallMs() - found.mtimeMs > abandonedAfterMs;
        if (isAbandoned) await rm(join(folder, name), { force: true });
      }
    });
  }

  create(name: string, bytes: Uint8Array, signal: AbortSignal): Promise<boolean> {
    return this.#attempt('write to', signal, requestTimeoutMs(bytes.length), async () => {
      const path = join(this.url, name);
      const temporary = join(this.url, unfinishedFolder, `${this.#runtime.random.integer(0, 2 ** 48)}.tmp`);
      try {
        await this.#inFolderOf(temporary, () => writeFile(temporary, bytes, { mode: 0o600, flag: 'wx' }));
        await syncFile(temporary);
        const isNew = await this.#inFolderOf(path, () => publish(temporary, path));
        // An attempt that seemed to fail may have made the name, and not have synced it.
        await syncDirectory(dirname(path));
        return isNew;
      } finally {
        await rm(temporary, { force: true }).catch(() => {});
      }
    });
  }

  read(name: string, signal: AbortSignal): Promise<Uint8Array | undefined> {
    return this.#attempt('read', signal, readTimeoutMs, () =>
      readFile(join(this.url, name)).catch((error: unknown) => this.#absent(error)),
    );
  }

  list(folder: string, after: string, signal: AbortSignal): Promise<NamePage> {
    return this.#attempt('list', signal, readTimeoutMs, async () => {
      const names: string[] = [];
      await this.#gather(folder, after, names);
      return { names, hasMore: names.length >= namesPerPage };
    });
  }

  remove(name: string, signal: AbortSignal): Promise<void> {
    return this.#attempt('remove a file of', signal, requestTimeoutMs(0), async () => {
      await rm(join(this.url, name), { force: true });
      // This fails until the folder's last file has gone.
      if (name.split('/').length > 2) await rmdir(dirname(join(this.url, name))).catch(() => {});
    });
  }

  /** Adds the names in a folder, and stops before a further folder once they fill a page. */
  async #gather(folder: string, after: string, names: string[]): Promise<void> {
    const entries = await this.#entriesOf(join(this.url, folder));
    for (const name of entries.map((entry) => `${folder}${entry.name}${entry.isDirectory() ? '/' : ''}`).sort()) {
      if (!name.endsWith('/')) {
        if (name > after) names.push(name);
        continue;
      }
      if (names.length >= namesPerPage) return;
      if (name > after || after.startsWith(name)) await this.#gather(name, after, names);
    }
  }

  async #entriesOf(path: string) {
    return (await readdir(path, { withFileTypes: true }).catch((error: unknown) => this.#absent(error))) ?? [];
  }

  /** A file is absent only from an archive that is there. @throws any other error. */
  async #absent(error: unknown): Promise<undefined> {
    if (!hasCode(error, 'ENOENT')) throw error;
    await stat(this.url);
    return undefined;
  }

  /** Runs `work`, and makes the folder of `path` if that is missing. The archive's own directory is not made: it may be a mount that has gone. */
  async #inFolderOf<Result>(path: string, work: () => Promise<Result>): Promise<Result> {
    try {
      return await work();
    } catch (error) {
      const folder = dirname(path);
      if (!hasCode(error, 'ENOENT') || folder === this.url) throw error;
      await this.#inFolderOf(folder, () => mkdir(folder, { mode: 0o700 })).catch((cause: unknown) => {
        if (!hasCode(cause, 'EEXIST')) throw cause;
      });
      await syncDirectory(dirname(folder));
      return work();
    }
  }

  async #attempt<Result>(
    doing: string,
    signal: AbortSignal,
    timeoutMs: number,
    work: () => Promise<Result>,
  ): Promise<Result> {
    using deadline = new Deadline(this.#runtime, { signal, timeoutMs });
    const permit = callsUnderWay.acquire(this.url);
    let running: Promise<Result> | undefined;
    try {
      await untilAborted(permit.wait ?? Promise.resolve(), deadline.signal);
      running = work().finally(() => permit.release());
      return await untilAborted(running, deadline.signal);
    } catch (cause) {
      if (running === undefined) permit.release();
      signal.throwIfAborted();
      if (cause instanceof BackupError) throw cause;
      const hint = hasCode(cause, 'ENOENT') ? '; is its directory mounted?' : '';
      const text = `cannot ${doing} the archive ${this.url}: ${(cause as Error).message}${hint}`;
      throw new BackupError('archiveUnavailable', text, { cause });
    }
  }
}

/** Whether a path, or one of its folders, is something other than a directory. */
function isBlockedByFile(path: string): Promise<boolean> {
  return stat(path).then(
    (found) => !found.isDirectory(),
    (error: unknown) => hasCode(error, 'ENOTDIR'),
  );
}

/** Gives a file its name, unless that is taken. A rename would replace another writer's file. */
async function publish(temporary: string, path: string): Promise<boolean> {
  try {
    await link(temporary, path).catch(async (error: unknown) => {
      if (!hasCode(error, ...noLinkCodes)) throw error;
      // A crash may leave a part of this copy, which its checksum shows.
      await copyFile(temporary, path, constants.COPYFILE_EXCL);
      await syncFile(path);
    });
    return true;
  } catch (error) {
    if (hasCode(error, 'EEXIST')) return false;
    throw error;
  }
}
