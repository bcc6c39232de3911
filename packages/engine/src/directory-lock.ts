// On POSIX systems LevelDB's own lock is a record lock, which belongs to the process. That lock does not keep out a second name of the
// directory in the same process, and the process loses it as soon as any code closes any handle of the file LOCK, as a copy of the
// directory does. So the engine also takes a `flock`, which belongs to one open file and ends with the process, however that ends.
// On Windows LevelDB opens LOCK without sharing, which has neither fault.
//
// Node has no call for `flock`. Rejected: the package fs-native-extensions, which has no binary for Alpine and crashes Node 20.
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, constants, existsSync, fstatSync, openSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { EngineError } from './engine-error.ts';

/** An empty file that is never removed. */
const lockFile = 'LAST-SAFE-MANIFEST.lock';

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
  try {
    const needsName = process.platform === 'linux' && !lockByCommand(descriptor, path, commands);
    const releaseName = needsName ? await takeSocketName(descriptor, path) : undefined;
    return () => {
      releaseName?.();
      closeSync(descriptor);
    };
  } catch (error) {
    closeSync(descriptor);
    throw error;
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
 * Returns false where the command is missing, may not be started, or fails on this file system.
 */
function lockByCommand(descriptor: number, path: string, commands: readonly string[]): boolean {
  const ended = runFlock(descriptor, commands);
  // Only a lock that somebody else holds ends the command with 1 and without a message.
  if (ended?.status === 1 && ended.stderr === '') throw inUse(path);
  return ended?.status === 0;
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
    // The permissions of Node and Deno may forbid other programs.
    return undefined;
  }
}

/**
 * The lock on a Linux without the command: a name in the abstract socket namespace, which the kernel gives to one socket at a time.
 * Processes in other network namespaces do not see the name; only LevelDB's own lock keeps those out.
 */
async function takeSocketName(descriptor: number, path: string): Promise<Unlock> {
  const { dev, ino } = fstatSync(descriptor, { bigint: true });
  const server = createServer((connection) => connection.destroy()).unref();
  try {
    await once(server.listen({ path: `\0flotilla-lock-${dev}-${ino}`, exclusive: true }), 'listening');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') throw inUse(path);
    // A sandbox that allows no sockets either leaves the database with LevelDB's own lock.
  }
  return () => void server.close();
}

function inUse(path: string): EngineError {
  return new EngineError('engineLocked', 'the database is already open, in another process or in this one', path);
}
