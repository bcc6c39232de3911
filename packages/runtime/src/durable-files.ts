import { existsSync } from 'node:fs';
import { mkdir, open, readdir, rename, rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { hasCode } from './error-code.ts';

/*
 * Makes files and their names survive a power cut, on every platform. Node's `sync` is `fsync` on Linux, `F_FULLFSYNC` on macOS (which
 * also empties the disk's own cache), and `FlushFileBuffers` on Windows, which refuses a handle that was not opened for writing.
 */

/**
 * How a file system says that it has no flush for directories: `EINVAL`, `ENOTSUP` or `ENOSYS` from network and FUSE file systems,
 * `EBADF` from AIX, and `EISDIR`, which is Node's name for Windows' `ERROR_INVALID_FUNCTION`.
 */
const unsupportedCodes = ['EINVAL', 'ENOTSUP', 'ENOSYS', 'EBADF', 'EISDIR'];

/** How Windows says that a handle lacks the access for a call, or that another handle to the same file is in the way. */
const deniedCodes = ['EPERM', 'EACCES', 'EBUSY'];

/** The pauses between attempts at a rename on Windows. */
const renamePausesMs = [10, 20, 50, 100, 200, 500, 1_000, 2_000];

/** The end of the name under which `replaceFileDurably` writes a file first. */
const draftEnding = /\.[0-9a-f]{8}\.tmp$/;

/** Makes what was written to a file durable, whoever wrote it. The file must exist and be writable. */
export function syncFile(path: string): Promise<void> {
  return openAndSync(path, 'r+');
}

/**
 * Makes the names in a directory durable: those of new, renamed and removed files. Resolves without effect where a directory cannot be
 * flushed at all. Every other failure, such as `EIO`, `ENOSPC` or `ENOENT`, rejects.
 */
export async function syncDirectory(path: string): Promise<void> {
  // POSIX opens a directory only for reading. Windows flushes one only if it was opened for writing.
  for (const flags of ['r', 'r+']) {
    try {
      await openAndSync(path, flags);
      return;
    } catch (error) {
      if (hasCode(error, ...unsupportedCodes)) return;
      if (!hasCode(error, ...deniedCodes)) throw error;
    }
  }
}

/** Makes a directory and its missing parents, if need be, and makes the name of each durable. Those that are new are private, unless `mode` differs. */
export async function makeDirectoryDurably(path: string, mode = 0o700): Promise<void> {
  const directory = resolve(path);
  const parents = [dirname(directory)];
  for (let at = dirname(directory); !existsSync(at) && at !== dirname(at); at = dirname(at)) parents.push(dirname(at));
  const isNew = (await mkdir(directory, { recursive: true, mode })) !== undefined;
  try {
    // A directory that exists is synced too: the process that made it may have ended before its sync.
    for (const parent of parents) await syncDirectory(parent);
  } catch (error) {
    // A writable volume may be mounted in a read-only file system.
    if (isNew || !hasCode(error, 'EROFS')) throw error;
  }
}

/** Renames a file within its directory, replacing `to` if it exists, and makes the new name durable. The file's content is not synced. */
export async function renameDurably(from: string, to: string): Promise<void> {
  await renameFile(from, to);
  await syncDirectory(dirname(to));
}

/**
 * Renames a file, replacing `to` if it exists. Windows refuses that while any program has `to` open, as virus scanners and indexers do
 * for a moment after a file was written, so there the rename is tried again for about four seconds.
 */
export async function renameFile(from: string, to: string): Promise<void> {
  for (const pauseMs of process.platform === 'win32' ? renamePausesMs : []) {
    try {
      return await rename(from, to);
    } catch (error) {
      if (!hasCode(error, ...deniedCodes)) throw error;
      await sleep(pauseMs);
    }
  }
  await rename(from, to);
}

/**
 * Creates or replaces a file so that a power cut leaves either the old content or the new, and the new once this has resolved. The
 * content is written to `PATH.RANDOM.tmp` first; a failure removes that file, and after a crash `removeDrafts` does. The file is
 * private, unless `mode` differs.
 */
export async function replaceFileDurably(path: string, content: string | Uint8Array, mode = 0o600): Promise<void> {
  while (!(await replaceByDraft(path, content, mode)));
  await syncDirectory(dirname(path));
}

/**
 * Removes the files that crashes have left in a directory in the middle of `replaceFileDurably`, or else those whose names match `ending`.
 * It needs no lock against that function, which writes a removed draft again. A file that cannot be removed does no harm, and stays.
 */
export async function removeDrafts(directory: string, ending: RegExp = draftEnding): Promise<void> {
  for (const name of await readdir(directory).catch(() => [])) {
    if (ending.test(name)) await rm(join(directory, name), { force: true }).catch(() => {});
  }
}

/** Resolves with false if somebody has removed the draft. If the directory is gone too, the next attempt fails. */
async function replaceByDraft(path: string, content: string | Uint8Array, mode: number): Promise<boolean> {
  const temporary = `${path}.${crypto.randomUUID().slice(0, 8)}.tmp`;
  const file = await open(temporary, 'wx', mode);
  try {
    try {
      await file.writeFile(content);
      await file.sync();
    } finally {
      await file.close();
    }
    await renameFile(temporary, path);
    return true;
  } catch (error) {
    if (hasCode(error, 'ENOENT') && !existsSync(temporary)) return false;
    await rm(temporary, { force: true }).catch(() => {});
    throw error;
  }
}

async function openAndSync(path: string, flags: string): Promise<void> {
  const handle = await open(path, flags);
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}
