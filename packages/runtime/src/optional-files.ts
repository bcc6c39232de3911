import { readFileSync } from 'node:fs';
import { readdir, readFile, rm, unlink } from 'node:fs/promises';
import { hasCode } from './error-code.ts';

/** The bytes of a file; `undefined` if there is no such file. */
export async function readIfThere(path: string): Promise<Buffer | undefined> {
  try {
    return await readFile(path);
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return undefined;
    throw error;
  }
}

/** The same without the four trips to Node's thread pool. A disk that hangs blocks the thread, so this is for the opening of a database only. */
export function readIfThereSync(path: string): Buffer | undefined {
  try {
    return readFileSync(path);
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return undefined;
    throw error;
  }
}

/** Removes a file, if there is one. Node's `rm` would look at the file twice before that. */
export async function removeIfThere(path: string): Promise<void> {
  try {
    await unlink(path);
  } catch (error) {
    // A file system that has become read-only refuses `unlink` even for an absent file.
    if (!hasCode(error, 'ENOENT')) await rm(path, { force: true });
  }
}

/** The names in a directory; none if there is no such directory. */
export async function namesIfThere(path: string): Promise<string[]> {
  try {
    return await readdir(path);
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return [];
    throw error;
  }
}
