// On POSIX systems LevelDB's own lock is a record lock, which belongs to the process. That lock does not keep out a second name of the
// directory in the same process, and the process loses it as soon as any code closes any handle of the file LOCK, as a copy of the
// directory does. So the engine also takes a `flock`, which belongs to one open file and ends with the process, however that ends.
// On Linux it takes a socket name too, which keeps out processes that cannot take a `flock`.
// On Windows LevelDB opens LOCK without sharing, which has neither fault.
//
// Node has no call for `flock`. Rejected: `node:ffi`, which prints a warning, and fs-native-extensions, which has no binary for Alpine.
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, constants, existsSync, fstatSync, mkdtempSync, openSync, rmSync, symlinkSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { hasCode } from '@flotilla/runtime';
import { EngineError } from './engine-error.ts';
import { openLevel } from './open-level.ts';

/** An empty file that is never removed. */
export const lockFile = 'LAST-SAFE-MANIFEST.lock';

/** Where util-linux and BusyBox have the command. PATH is not searched, so that all processes of a machine take the same kind of lock. */
const flockCommands = ['/usr/bin/flock', '/bin/flock'];

/** `O_EXLOCK` of macOS and the BSDs, with which `open` takes the `flock` itself. Node has no constant for it. */
const openLocked = 0x20;
const openLocksPlatforms = ['darwin', 'freebsd', 'netbsd', 'openbsd'];

/** Releases a lock. */
export type Unlock = () => void;

/**
 * Takes a database's directory for the caller alone, until the returned function is called or the thread ends.
 *
 * @throws {EngineError} with code `engineLocked` when another process, or this one, has the directory.
 */
export async function lockDirectory(path: string, commands: readonly string[] = flockCommands): Promise<Unlock> {
  const descriptor = openLockFile(path);
  let releaseName: Unlock | undefined;
  const unlock = (): void => {
    releaseName?.();
    closeSync(descriptor);
  };
  try {
    if (process.platform === 'linux') {
      lockByCommand(descriptor, path, commands);
      releaseName = await takeSocketName(descriptor, path);
    }
    if (await isLockedByLevel(path)) throw inUse(path);
    return unlock;
  } catch (error) {
    unlock();
    throw error;
  }
}

/**
 * Whether a database's directory is locked at this moment. The directory is left without a lock file if it has none, because the oldest
 * scheduler refuses a directory with that file.
 */
export async function isDirectoryLocked(path: string): Promise<boolean> {
  if (!existsSync(join(path, lockFile))) return isLockedByLevel(path);
  try {
    (await lockDirectory(path))();
    return false;
  } catch (error) {
    return hasCode(error, 'engineLocked');
  }
}

function openLockFile(path: string): number {
  const locking = openLocksPlatforms.includes(process.platform) ? openLocked | constants.O_NONBLOCK : 0;
  try {
    return openSync(join(path, lockFile), constants.O_RDWR | constants.O_CREAT | locking);
  } catch (error) {
    throw (error as NodeJS.ErrnoException).code === 'EAGAIN' ? inUse(path) : error;
  }
}

/**
 * Lets the command `flock` lock the open file. The lock stays when the command has ended, because this process still has that open file.
 * Does nothing where the command is missing, may not be started, or fails on this file system.
 */
function lockByCommand(descriptor: number, path: string, commands: readonly string[]): void {
  const ended = runFlock(descriptor, commands);
  // Only a lock that somebody else holds ends the command with 1 and without a message.
  if (ended?.status === 1 && ended.stderr === '') throw inUse(path);
}

function runFlock(descriptor: number, commands: readonly string[]) {
  try {
    const command = commands.find((candidate) => existsSync(candidate));
    if (command === undefined) return undefined;
    return spawnSync(command, ['-n', '3'], {
      stdio: ['ignore', 'ignore', 'pipe', descriptor],
      env: {},
      encoding: 'utf8',
    });
  } catch {
    // Node's permissions may forbid other programs.
    return undefined;
  }
}

/**
 * Takes a name in the abstract socket namespace, which the kernel gives to one socket at a time, within one network namespace. A sandbox
 * that allows no sockets leaves the database with the other locks.
 */
async function takeSocketName(descriptor: number, path: string): Promise<Unlock> {
  const { dev, ino } = fstatSync(descriptor, { bigint: true });
  const name = `\0flotilla-lock-${dev}-${ino}`;
  const server = createServer((connection) => connection.destroy()).unref();
  try {
    await once(server.listen({ path: name, exclusive: true }), 'listening');
  } catch (error) {
    if (hasCode(error, 'EADDRINUSE')) throw inUse(path);
  }
  return () => void server.close();
}

/**
 * Whether another process has LevelDB's own lock, which is all that the oldest versions hold. Opening the database would tell that only
 * after files have been mended. So LevelDB is given an empty directory with a link to LOCK: it tries the lock before it finds no database.
 */
async function isLockedByLevel(path: string): Promise<boolean> {
  const lock = resolve(path, 'LOCK');
  if (!existsSync(lock)) return false;
  let empty: string | undefined;
  try {
    empty = mkdtempSync(join(tmpdir(), 'flotilla-lock-'));
    symlinkSync(lock, join(empty, 'LOCK'));
    await openLevel(empty, { createIfMissing: false });
    return false;
  } catch (error) {
    return hasCode((error as Error).cause, 'LEVEL_LOCKED');
  } finally {
    if (empty !== undefined) rmSync(empty, { recursive: true, force: true });
  }
}

function inUse(path: string): EngineError {
  return new EngineError('engineLocked', 'the database is already open, in another process or in this one', path);
}
