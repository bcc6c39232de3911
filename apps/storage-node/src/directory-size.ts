import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';

/**
 * Bytes of the files that lie in a directory itself; those that vanish meanwhile are left out. Subdirectories do not count, because a
 * database keeps hard links to its own tables in one.
 */
export async function sizeOfDirectory(path: string): Promise<number> {
  const sizes = (await readdir(path)).map(async (name) => {
    const file = await stat(join(path, name)).catch(() => undefined);
    return file?.isFile() === true ? file.size : 0;
  });
  return (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0);
}
