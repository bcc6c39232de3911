import { type FileHandle, open, readlink, realpath, rm, stat } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { renameDurably } from './durable-files.ts';
import { FlotillaError } from './flotilla-error.ts';

/** A file could not be written. The message names the file and the reason. */
export class FileWriteError extends FlotillaError {
  readonly code = 'fileNotWritten';

  constructor(path: string, reason: string, options?: ErrorOptions) {
    super(`cannot write ${path}: ${reason}`, options);
    this.name = 'FileWriteError';
  }
}

/** Adds to a file. @throws {FileWriteError} when the file takes no more. */
export type FileWrite = (chunk: string | Uint8Array) => Promise<void>;

/** A new file may hold secrets, as the data directory does. */
const privateMode = 0o600;

/** Whether a name stands for standard output, which cannot be opened again where it is a socket. */
export function isStandardOutput(path: string): boolean {
  return path === '-' || path === '/dev/stdout';
}

/** Whether a name leads to a pipe, a device or an open descriptor. Bytes that were written there cannot be taken back. */
export async function isStream(path: string): Promise<boolean> {
  if (isStandardOutput(path) || /^\/(dev\/(fd\/|stderr$)|proc\/)/.test(resolve(path))) return true;
  const found = await stat(path).catch(() => undefined);
  return found !== undefined && !found.isFile() && !found.isDirectory();
}

/**
 * Writes a file that appears under its name once `work` has resolved and all of it is on the disk; otherwise nothing is left of it. A new file is
 * private, and an existing one keeps its mode. A symbolic link is followed. A pipe or a device is written to as it is.
 */
export async function writeWholeFile<T>(path: string, work: (write: FileWrite) => Promise<T>): Promise<T> {
  const attempt = async <Result>(action: Promise<Result>): Promise<Result> => {
    try {
      return await action;
    } catch (cause) {
      const reason = (cause as Error).message.replace(/, open '.*\.tmp'$/, '');
      throw new FileWriteError(path, reason, { cause });
    }
  };
  const writeTo =
    (file: FileHandle): FileWrite =>
    (chunk) =>
      attempt(file.appendFile(chunk));
  if (await isStream(path)) {
    const stream = await attempt(open(path, 'a'));
    return work(writeTo(stream)).finally(() => stream.close());
  }
  const target = await targetOf(path);
  const before = await stat(target).catch(() => undefined);
  if (before?.isDirectory() === true) throw new FileWriteError(path, 'it is a directory');
  const temporary = `${target}.${process.pid}.tmp`;
  const file = await attempt(open(temporary, 'wx', privateMode));
  try {
    if (before !== undefined) {
      // Only root may give a file away.
      await file.chown(before.uid, before.gid).catch(() => {});
      await attempt(file.chmod(before.mode & 0o777));
    }
    const result = await work(writeTo(file));
    await attempt(file.sync());
    await attempt(file.close());
    await attempt(renameDurably(temporary, target));
    return result;
  } catch (error) {
    await file.close().catch(() => {});
    await rm(temporary, { force: true });
    throw error;
  }
}

/** The file that a name leads to, which need not exist. */
async function targetOf(path: string): Promise<string> {
  return realpath(path).catch(() =>
    readlink(path).then(
      (target) => resolve(dirname(path), target),
      () => path,
    ),
  );
}
