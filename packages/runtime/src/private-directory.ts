import { chmod, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';

const othersBits = 0o077;
/** The mark of a directory that is meant for all users, as `/tmp` is. */
const stickyBit = 0o1000;

/**
 * Keeps the machine's other users from the data in a directory that may have been there before. The entries that `isOwn` names become
 * private. So does the directory, unless it is also used for something else.
 */
export async function keepPrivate(path: string, isOwn: (name: string) => boolean): Promise<void> {
  const names = (await readdir(path)).filter((name) => name !== 'lost+found');
  const own = names.filter(isOwn);
  await Promise.all([...(own.length === names.length ? [path] : []), ...own.map((name) => join(path, name))].map(shut));
}

async function shut(path: string): Promise<void> {
  try {
    const { mode } = await stat(path);
    if ((mode & othersBits) !== 0 && (mode & stickyBit) === 0) await chmod(path, mode & 0o7777 & ~othersBits);
  } catch {
    // The root of a volume may be another user's, and some file systems have no modes. Folders that are made inside are private anyway.
  }
}
